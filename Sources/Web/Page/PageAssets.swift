import Crypto
import FoundationEssentials

/// The style and the script of the page, and the policy that lets the browser run nothing else.
enum PageAssets {
    static let style = Markup.raw(text(PackageResources.page_css))
    static let script = Markup.raw(text(PackageResources.page_js))

    /// The header Content-Security-Policy: this style, this script, questions to this server, and nothing more.
    static let policy = """
        default-src 'none'; style-src '\(hash(style))'; script-src '\(hash(script))'; connect-src 'self'; img-src data:; \
        base-uri 'none'; form-action 'none'; frame-ancestors 'none'
        """

    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

    private static func hash(_ markup: Markup) -> String {
        "sha256-" + Data(SHA256.digest(markup.html.utf8)).base64EncodedString()
    }
}
