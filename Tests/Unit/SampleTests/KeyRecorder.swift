import Foundation

/// A decoder that records the path of each key that a type asks for, whether the JSON has it or not.
struct KeyRecorder: Decoder {
    /// Decodes a `Value`, and returns the paths, such as `.pools[].name`.
    struct Root<Value: Decodable>: Decodable {
        let paths: Set<String>

        init(from decoder: any Decoder) throws {
            let recorder = KeyRecorder(base: decoder, path: "", log: Log())
            _ = try Value(from: recorder)
            paths = recorder.log.paths
        }
    }

    fileprivate final class Log { var paths: Set<String> = [] }

    fileprivate let base: any Decoder
    fileprivate let path: String
    fileprivate let log: Log

    var codingPath: [any CodingKey] { base.codingPath }
    var userInfo: [CodingUserInfoKey: Any] { base.userInfo }

    func container<Key>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        KeyedDecodingContainer(Members(base: try base.container(keyedBy: type), parent: self))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        Elements(base: try base.unkeyedContainer(), parent: self)
    }

    func singleValueContainer() throws -> any SingleValueDecodingContainer { try base.singleValueContainer() }

    fileprivate func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        // Only JSONDecoder itself reads Base64.
        type == Data.self ? try base.singleValueContainer().decode(type) : try Value(from: self)
    }
}

private struct Members<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let base: KeyedDecodingContainer<Key>
    let parent: KeyRecorder

    var codingPath: [any CodingKey] { base.codingPath }
    var allKeys: [Key] { base.allKeys }

    private func record(_ key: Key) -> String {
        parent.log.paths.insert("\(parent.path).\(key.stringValue)").memberAfterInsert
    }

    private func recorder(for key: Key) throws -> KeyRecorder {
        KeyRecorder(base: try base.superDecoder(forKey: key), path: record(key), log: parent.log)
    }

    func contains(_ key: Key) -> Bool {
        _ = record(key)
        return base.contains(key)
    }

    func decodeNil(forKey key: Key) throws -> Bool { try base.decodeNil(forKey: key) }

    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        try recorder(for: key).decode(type)
    }

    func nestedContainer<Nested>(keyedBy type: Nested.Type, forKey key: Key) throws -> KeyedDecodingContainer<Nested> {
        try recorder(for: key).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
        try recorder(for: key).unkeyedContainer()
    }

    func superDecoder() throws -> any Decoder { try base.superDecoder() }
    func superDecoder(forKey key: Key) throws -> any Decoder { try recorder(for: key) }
}

private struct Elements: UnkeyedDecodingContainer {
    var base: any UnkeyedDecodingContainer
    let parent: KeyRecorder

    var codingPath: [any CodingKey] { base.codingPath }
    var count: Int? { base.count }
    var isAtEnd: Bool { base.isAtEnd }
    var currentIndex: Int { base.currentIndex }

    private mutating func next() throws -> KeyRecorder {
        KeyRecorder(base: try base.superDecoder(), path: parent.path + "[]", log: parent.log)
    }

    mutating func decodeNil() throws -> Bool { try base.decodeNil() }
    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try next().decode(type) }

    mutating func nestedContainer<Nested>(keyedBy type: Nested.Type) throws -> KeyedDecodingContainer<Nested> {
        try next().container(keyedBy: type)
    }

    mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer { try next().unkeyedContainer() }
    mutating func superDecoder() throws -> any Decoder { try next() }
}
