internal import CCurl

/// The certificates and the key that credentials name. libcurl gets their text, never a path: it reuses a connection
/// only for the same text. So after a renewal new requests open a new connection, and those under way end on the old
/// one.
struct Certificates {
    private struct Part {
        let option: CURLoption
        var file: CredentialFile?
        var text: [UInt8] = []
    }

    private var parts: [Part] = []

    init(_ credentials: Credentials) {
        if let authority = credentials.certificateAuthority { add(authority, CURLOPT_CAINFO_BLOB) }
        if case .certificate(let certificate, let key) = credentials.identity {
            add(certificate, CURLOPT_SSLCERT_BLOB)
            add(key, CURLOPT_SSLKEY_BLOB)
        }
    }

    private mutating func add(_ pem: Credentials.PEM, _ option: CURLoption) {
        switch pem {
        case .text(let text): parts.append(Part(option: option, text: Array(text.utf8)))
        case .file(let path): parts.append(Part(option: option, file: CredentialFile(path: path)))
        }
    }

    /// Sets them on a transfer. Files that changed are read again.
    mutating func apply(to handle: EasyHandle) throws {
        for index in parts.indices {
            if let text = try parts[index].file?.contents() { parts[index].text = text }
            try handle.set(parts[index].option, text: parts[index].text)
        }
    }
}
