import Crypto
import FoundationEssentials

/// The style and the script of the page, and the policy that lets the browser run nothing else.
enum PageAssets {
    static let style = Markup(resource: PackageResources.page_css)
    static let script = Markup(resource: PackageResources.page_js)
    /// A house, for tabs and bookmarks.
    static let icon =
        "data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 16 16'%3E"
        + "%3Cpath fill='%23299463' d='M8 1l8 7h-2v7h-4v-5H6v5H2V8H0z'/%3E%3C/svg%3E"

    /// The header Content-Security-Policy: this style, this script, requests to this server, and nothing more.
    static let policy = """
        default-src 'none'; style-src '\(hash(style))'; script-src '\(hash(script))'; connect-src 'self'; img-src data:; \
        base-uri 'none'; form-action 'none'; frame-ancestors 'none'
        """

    private static func hash(_ markup: Markup) -> String {
        "sha256-" + Data(SHA256.digest(markup.html.utf8)).base64EncodedString()
    }
}
