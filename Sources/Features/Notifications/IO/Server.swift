internal import CCurl
import Config
internal import Glibc
import System
import Wire
import YAMLParser

/// The server that gets the notifications, by libcurl. Its methods block. It uses no proxy and follows no redirect.
struct Server: Sendable {
    /// The cause and the cure. It never has a part of the URL, or of the server's reply.
    struct Failure: Error, Sendable {
        var text: String
        /// How long the server is to be left alone; nil if it may be tried again soon.
        var pause: Duration?
    }

    private static let (limitBytes, timeoutSeconds): (Int, Int) = (8_192, 10)
    private static let addressLimit: Int = 8
    private static let isPrepared: Bool = curl_global_init(Int(CURL_GLOBAL_DEFAULT)) == CURLE_OK

    private let settings: Configuration.Notifications
    private let url: String
    private let host: String
    private let port: String
    private let format: Format

    /// Reads the URL, for the daemon or else for `lbd notify`.
    init(_ settings: Configuration.Notifications, isForDaemon: Bool = true) throws(Failure) {
        self.settings = settings
        let bytes: [UInt8]
        let path: String = settings.urlFile
        do throws(Errno) {
            bytes = try TextFile.read(path, limit: Self.limitBytes)
        } catch {
            guard isForDaemon || error.code != EACCES else { throw Failure(text: "\(error): run `sudo lbd notify`") }
            throw Failure(text: "\(error): put the URL into that file, and let the group lbd read it")
        }
        let text = String(decoding: YAML.legible(bytes), as: UTF8.self)
        let words: [Substring] = text.split(whereSeparator: \.isNewline).filter { $0.first { !$0.isWhitespace } != "#" }
            .flatMap { $0.split(whereSeparator: \.isWhitespace) }
        url = words.joined()
        guard Self.isPrepared, words.count == 1, url.utf8.allSatisfy({ (0x21..<0x7f).contains($0) }),
            ["http://", "https://"].contains(where: url.lowercased().hasPrefix),
            let host = Self.part(CURLUPART_HOST, of: url), let port = Self.part(CURLUPART_PORT, of: url)
        else {
            throw Failure(text: "\(path) has no valid URL: it needs one line, which begins with https:// or http://")
        }
        (self.host, self.port, format) = (host, port, settings.format ?? Format(host: host))
    }

    private static func part(_ part: CURLUPart, of url: String) -> String? {
        guard let handle = curl_url() else { return nil }
        var text: UnsafeMutablePointer<CChar>?
        defer {
            curl_free(text)
            curl_url_cleanup(handle)
        }
        guard curl_url_set(handle, CURLUPART_URL, url, 0) == CURLUE_OK,
            curl_url_get(handle, part, &text, UInt32(CURLU_DEFAULT_PORT)) == CURLUE_OK
        else { return nil }
        return text.map { String(cString: $0) }
    }

    /// Distinguishes the host from others, without its name.
    var key: String { "\(stableHash(Array(host.utf8)))" }

    /// The host's addresses according to the system's resolver; empty if it has none, or does not answer.
    func lookUp() -> [IPAddress] {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, &hints, &list) == 0, let list else { return [] }
        defer { freeaddrinfo(list) }
        let addresses: [IPAddress] = sequence(first: list, next: \.pointee.ai_next).compactMap { entry in
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            let (address, length) = (entry.pointee.ai_addr, entry.pointee.ai_addrlen)
            guard getnameinfo(address, length, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0 else {
                return nil
            }
            return IPAddress(String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))
        }
        // Pi-hole gives these for a name that it blocks.
        return Array(addresses.filter { !["0.0.0.0", "::"].contains($0.description) }.prefix(Self.addressLimit))
    }

    /// Posts `notification` to these `addresses` of the host, or without any to those that the resolver gives now.
    /// With nil, it only connects.
    func send(_ notification: Notification?, to addresses: [IPAddress]) throws(Failure) {
        guard let easy = curl_easy_init() else { throw Failure(text: "libcurl is out of memory") }
        func list(_ lines: [String]) -> UnsafeMutablePointer<curl_slist>? {
            lines.reduce(nil) { curl_slist_append($0, $1) ?? $0 }
        }
        let known: String = addresses.map { $0.family == .ipv6 ? "[\($0)]" : "\($0)" }.joined(separator: ",")
        let headers = list((notification?.headers(in: format) ?? []) + ["Expect:"])
        let hosts = list(known.isEmpty ? [] : ["\(host):\(port):\(known)"])
        defer {
            curl_easy_cleanup(easy)
            curl_slist_free_all(headers)
            curl_slist_free_all(hosts)
        }
        let codes: [CURLcode] = [
            lbd_curl_set_string(easy, CURLOPT_URL, url),
            lbd_curl_set_string(easy, CURLOPT_PROXY, ""),
            lbd_curl_set_string(easy, CURLOPT_USERAGENT, "lbd"),
            lbd_curl_set_long(easy, CURLOPT_NOSIGNAL, 1),
            lbd_curl_set_long(easy, CURLOPT_TIMEOUT, Self.timeoutSeconds),
            lbd_curl_set_list(easy, CURLOPT_HTTPHEADER, headers),
            lbd_curl_set_list(easy, CURLOPT_RESOLVE, hosts),
            notification.map { lbd_curl_set_string(easy, CURLOPT_COPYPOSTFIELDS, $0.body(in: format)) }
                ?? lbd_curl_set_long(easy, CURLOPT_CONNECT_ONLY, 1),
            // The status is all that counts, so the transfer ends with the first byte of the reply's body.
            lbd_curl_set_data_function(easy, CURLOPT_WRITEFUNCTION) { _, _, _, _ in 0 },
        ]
        let code: CURLcode = codes.first { $0 != CURLE_OK } ?? curl_easy_perform(easy)
        if notification == nil, code == CURLE_OK { return }
        var status: Int = 0
        _ = lbd_curl_get_long(easy, CURLINFO_RESPONSE_CODE, &status)
        guard !(200..<300).contains(status) else { return }
        guard status >= 300 else { throw Failure(text: explanation(of: code)) }
        var retryAfterSeconds: curl_off_t = 0
        _ = lbd_curl_get_offset(easy, CURLINFO_RETRY_AFTER, &retryAfterSeconds)
        throw Failure(
            text: explanation(ofStatus: status),
            pause: format.pause(afterStatus: status, retryAfterSeconds: Int(retryAfterSeconds)))
    }

    private func explanation(ofStatus status: Int) -> String {
        let cure: String =
            switch status {
            case ..<400: "lbd follows no redirect, so put the final URL into \(settings.urlFile)"
            case 400 where format == .telegram, 403 where format == .telegram:
                "end the URL in \(settings.urlFile) with /sendMessage?chat_id=ID, for a chat that the bot may write to"
            case 401, 403: "check the user, password or token in \(settings.urlFile)"
            case 404, 405: "check the path of the URL in \(settings.urlFile)"
            case 429: "it limits the rate of messages or of failed logins, so wait a while"
            case ..<500: "check the URL in \(settings.urlFile), and `notifications.format` in lbd.yaml"
            default: "see the server's log"
            }
        return "the server answered with HTTP status \(status): \(cure)"
    }

    private func explanation(of code: CURLcode) -> String {
        switch code {
        case CURLE_COULDNT_RESOLVE_HOST:
            "the server's name does not resolve: check this node's DNS server, and the URL in \(settings.urlFile)"
        case CURLE_COULDNT_CONNECT:
            "cannot connect to the server: check that it runs, and the host and port in \(settings.urlFile)"
        case CURLE_OPERATION_TIMEDOUT:
            "no answer within \(Self.timeoutSeconds) s: check the server, and this node's network and DNS server"
        case CURLE_PEER_FAILED_VERIFICATION:
            "the server's certificate is not valid: check this node's clock, or add its CA with update-ca-certificates"
        default:
            "\(String(cString: curl_easy_strerror(code))): check the URL in \(settings.urlFile)"
        }
    }
}
