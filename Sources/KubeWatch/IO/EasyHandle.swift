internal import CCurl

/// One libcurl transfer and its options, freed with this object.
final class EasyHandle {
    let pointer: UnsafeMutableRawPointer
    private var lists: [UnsafeMutablePointer<curl_slist>] = []

    /// A transfer with the options of `other`, except the lists of headers; with the default options if it is nil.
    init(copying other: EasyHandle? = nil) throws(ConnectionError) {
        let pointer = if let other { curl_easy_duphandle(other.pointer) } else { curl_easy_init() }
        guard let pointer else {
            throw .library(action: "make a transfer", reason: "out of memory")
        }
        self.pointer = pointer
    }

    deinit {
        curl_easy_cleanup(pointer)
        for list in lists {
            curl_slist_free_all(list)
        }
    }

    func set(_ option: CURLoption, _ value: Int) throws(ConnectionError) {
        try check(lbd_curl_set_long(pointer, option, value), option)
    }

    func set(_ option: CURLoption, _ value: String) throws(ConnectionError) {
        try check(lbd_curl_set_string(pointer, option, value), option)
    }

    func set(_ option: CURLoption, pointer value: UnsafeMutableRawPointer?) throws(ConnectionError) {
        try check(lbd_curl_set_pointer(pointer, option, value), option)
    }

    /// Sets a list of texts, and keeps it as long as the handle.
    func set(_ option: CURLoption, list texts: [String]) throws(ConnectionError) {
        var list: UnsafeMutablePointer<curl_slist>?
        for text in texts {
            guard let longer = curl_slist_append(list, text) else {
                curl_slist_free_all(list)
                throw .library(action: "set option \(option.rawValue)", reason: "out of memory")
            }
            list = longer
        }
        guard let list else { return }
        lists.append(list)
        try check(lbd_curl_set_list(pointer, option, list), option)
    }

    /// Sets a text in place of a file. libcurl copies it.
    func set(_ option: CURLoption, text: [UInt8]) throws(ConnectionError) {
        try check(lbd_curl_set_blob(pointer, option, text, text.count), option)
    }

    /// Clears an option for a text, including its default.
    func clear(_ option: CURLoption) throws(ConnectionError) {
        try check(lbd_curl_set_string(pointer, option, nil), option)
    }

    /// Sets the body to send. libcurl copies it.
    func setBody(_ bytes: [UInt8]) throws(ConnectionError) {
        try set(CURLOPT_POSTFIELDSIZE, bytes.count)
        // libcurl copies the bytes at once and does not change them.
        let code = bytes.withUnsafeBytes {
            lbd_curl_set_pointer(pointer, CURLOPT_COPYPOSTFIELDS, UnsafeMutableRawPointer(mutating: $0.baseAddress))
        }
        try check(code, CURLOPT_COPYPOSTFIELDS)
    }

    private func check(_ code: CURLcode, _ option: CURLoption) throws(ConnectionError) {
        guard code == CURLE_OK else {
            throw .library(
                action: "set option \(option.rawValue)", reason: String(cString: curl_easy_strerror(code)))
        }
    }
}
