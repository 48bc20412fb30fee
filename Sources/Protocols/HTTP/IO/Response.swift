internal import CMicrohttpd

/// An answer. It is made once and may be sent to many clients, which share its bytes.
public final class Response {
    /// The status code (RFC 9110 section 15).
    public let status: Int
    let pointer: OpaquePointer?

    /// An answer with `headers` and this body. It ends the connection.
    public init(_ status: Int, headers: [(name: String, value: String)] = [], body: [UInt8]) {
        self.status = status
        pointer = body.withUnsafeBytes { bytes in
            lbd_http_response(bytes.count, bytes.baseAddress)
        }
        for (name, value) in headers + [(name: "Connection", value: "close")] {
            _ = MHD_add_response_header(pointer, name, value)
        }
    }

    deinit {
        if let pointer { MHD_destroy_response(pointer) }
    }
}
