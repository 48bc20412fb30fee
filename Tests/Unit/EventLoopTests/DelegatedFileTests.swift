import EventLoop
import Foundation
import System
import Testing

/// A file that another process writes for this one.
@Suite struct DelegatedFileTests {
    /// No user may make a file there.
    private static let forbidden = "/sys/pools.yaml"

    /// The two ends of a connection.
    private static func connection() throws -> (Int32, Int32) {
        var ends: [Int32] = [0, 0]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &ends) == 0)
        return (ends[0], ends[1])
    }

    /// What comes next over the connection.
    private static func receive(_ descriptor: Int32) -> String {
        var buffer = [UInt8](repeating: 0, count: 1000)
        let count = recv(descriptor, &buffer, buffer.count, 0)
        return String(decoding: buffer.prefix(max(0, count)), as: UTF8.self)
    }

    @Test(arguments: [("0\0", nil), ("30\0", EROFS), ("what\0", EBADMSG), ("", ECONNRESET)])
    func whatMayNotBeWrittenIsHandedOver(answer: String, code: Int32?) throws {
        let folder = try FileWriterTests.folder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.appendingPathComponent("delegate").path
        let listener = try UnixListener(path: path, mode: 0o600, group: "")
        let number = listener.rawValue
        let asked = Thread.Outcome<String>()
        Thread.detachNewThread {
            var request = pollfd(fd: number, events: Int16(POLLIN), revents: 0)
            poll(&request, 1, 10_000)
            let connection = accept(number, nil, nil)
            asked.set(Self.receive(connection))
            _ = send(connection, answer, answer.utf8.count, 0)
            close(connection)
        }
        let loop = try Loop()
        let files = try FileWriter(loop: loop)
        var results: [Result<Void, Errno>] = []
        files.write(path: Self.forbidden, contents: Array("new\n".utf8), mode: 0o644, delegate: path) {
            results.append($0)
        }
        #expect(files.flush(within: .seconds(20)))
        #expect(asked.value == "/sys/pools.yaml\0new\n\0")
        try #require(results.count == 1)
        switch results[0] {
        case .success: #expect(code == nil)
        case .failure(let error): #expect(error.code == code)
        }
        _ = consume listener
    }

    @Test func whereNobodyListensTheFirstErrorIsTold() throws {
        let loop = try Loop()
        let files = try FileWriter(loop: loop)
        var codes: [Int32?] = []
        files.write(path: Self.forbidden, contents: [1], mode: 0o644, delegate: "/nowhere/socket") { result in
            if case .failure(let error) = result { codes.append(error.code) }
        }
        #expect(files.flush(within: .seconds(20)))
        // Containers mount /sys read-only.
        #expect(codes == [EACCES] || codes == [EROFS])
    }

    // Swift 6.0.3 crashes on string interpolation inside @Test.
    static let requests: [(String, String, String)] = [
        ("PATH\0new\n\0", "0\0", "new\n"), ("/etc/shadow\0new\n\0", "\(EPERM)\0", "old\n"),
        ("PATH\0half", "\(ECONNRESET)\0", "old\n"),
        ("PATH\0\(String(repeating: "long", count: 100))\0", "\(EFBIG)\0", "old\n"),
    ]

    /// Only the file that the server is for, and only whole.
    @Test(arguments: requests)
    func aRequestIsServed(request: String, answer: String, contents: String) throws {
        let folder = try FileWriterTests.folder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.appendingPathComponent("pools.yaml").path
        try Data("old\n".utf8).write(to: URL(fileURLWithPath: path))
        let (client, server) = try Self.connection()
        defer { close(client) }
        let bytes = Array(request.replacingOccurrences(of: "PATH", with: path).utf8)
        try #require(send(client, bytes, bytes.count, 0) == bytes.count)
        shutdown(client, Int32(SHUT_WR))
        try? DelegatedFile.serve(path: path, mode: 0o644, limit: 300, input: FileDescriptor(owning: server))
        #expect(Self.receive(client) == answer)
        #expect(try String(contentsOfFile: path, encoding: .utf8) == contents)
    }
}

extension Thread {
    /// What a thread leaves for another.
    fileprivate final class Outcome<Value: Sendable>: @unchecked Sendable {
        private let lock = NSLock()
        private var stored: Value?

        var value: Value? { lock.withLock { stored } }

        func set(_ value: Value) { lock.withLock { stored = value } }
    }
}
