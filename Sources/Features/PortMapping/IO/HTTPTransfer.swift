internal import CCurl
import Wire

/// One blocking HTTP request to the gateway, by libcurl. It uses no proxy and follows no redirect.
final class HTTPTransfer {
    private static let (bodyLimitBytes, timeoutSeconds) = (131_072, 5)

    private let gateway: ScopedAddress
    private var body: [UInt8] = []

    init(to gateway: ScopedAddress) { self.gateway = gateway }

    /// See `Link.fetch`.
    func fetch(_ location: Location, soap: (action: String, body: String)?) throws(Refusal) -> [UInt8] {
        guard let easy = curl_easy_init() else { throw .local("libcurl is out of memory") }
        var headers: UnsafeMutablePointer<curl_slist>?
        defer {
            curl_easy_cleanup(easy)
            curl_slist_free_all(headers)
        }
        let context = Unmanaged.passUnretained(self).toOpaque()
        let url = "http://\(SocketAddress(gateway.address, port: location.port))\(location.path)"
        var codes = [
            lbd_curl_set_string(easy, CURLOPT_URL, url),
            lbd_curl_set_string(easy, CURLOPT_PROXY, ""),
            lbd_curl_set_string(easy, CURLOPT_USERAGENT, "Linux UPnP/1.1 lbd"),
            lbd_curl_set_long(easy, CURLOPT_NOSIGNAL, 1),
            lbd_curl_set_long(easy, CURLOPT_TIMEOUT, Self.timeoutSeconds),
            lbd_curl_set_pointer(easy, CURLOPT_SOCKOPTDATA, context),
            lbd_curl_set_sockopt_function(easy) { context, socket, _ in
                HTTPTransfer.at(context)?.configure(socket) == true ? CURL_SOCKOPT_OK : CURL_SOCKOPT_ERROR
            },
            lbd_curl_set_pointer(easy, CURLOPT_WRITEDATA, context),
            lbd_curl_set_data_function(easy, CURLOPT_WRITEFUNCTION) { start, _, count, context in
                HTTPTransfer.at(context)?.append(UnsafeRawBufferPointer(start: start, count: count)) == true ? count : 0
            },
        ]
        if let soap {
            for line in ["Content-Type: text/xml; charset=\"utf-8\"", "SOAPAction: \"\(soap.action)\""] {
                headers = curl_slist_append(headers, line) ?? headers
            }
            codes.append(lbd_curl_set_list(easy, CURLOPT_HTTPHEADER, headers))
            codes.append(lbd_curl_set_string(easy, CURLOPT_COPYPOSTFIELDS, soap.body))
        }
        switch codes.first(where: { $0 != CURLE_OK }) ?? curl_easy_perform(easy) {
        case CURLE_OK: return body
        case CURLE_WRITE_ERROR: throw .other("a UPnP message of more than \(Self.bodyLimitBytes) bytes")
        default: throw .silent
        }
    }

    private static func at(_ context: UnsafeMutableRawPointer?) -> HTTPTransfer? {
        context.map { Unmanaged.fromOpaque($0).takeUnretainedValue() }
    }

    private func configure(_ socket: Int32) -> Bool {
        GatewayLink.configure(socket, on: gateway.interfaceIndex, fromService: true)
    }

    private func append(_ bytes: UnsafeRawBufferPointer) -> Bool {
        body += bytes
        return body.count <= Self.bodyLimitBytes
    }
}
