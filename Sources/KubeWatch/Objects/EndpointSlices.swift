/// EndpointSlices, by the Service that they belong to.
public struct EndpointSlices: Hashable, Sendable {
    /// Each list is ascending by name, and not empty.
    public private(set) var byService: [ObjectKey: [EndpointSlice]] = [:]
    /// By slice, because a deletion names only that.
    private var serviceNames: [ObjectKey: String] = [:]

    /// These slices.
    public init(_ slices: [EndpointSlice] = []) {
        for slice in slices { update(slice) }
    }

    /// Reads the body of a list; nil for anything else, or if more pages follow.
    public init?(list bytes: [UInt8]) {
        guard let page = try? Schema.endpointSlice.decode(ListPage.self, from: bytes), page.continuation == nil else {
            return nil
        }
        for case .object(.endpointSlice(let slice)) in page.items { update(slice) }
    }

    /// The slices of `service`, ascending by name.
    public subscript(service: ObjectKey) -> [EndpointSlice] { byService[service] ?? [] }

    /// The endpoints in all slices of `service`, serving or not. One may be there twice.
    public func endpoints(of service: ObjectKey) -> [EndpointSlice.Endpoint] { self[service].flatMap(\.endpoints) }

    /// Adds `slice`, and returns the version that it replaces.
    @discardableResult
    public mutating func update(_ slice: EndpointSlice) -> EndpointSlice? {
        let old = remove(slice.metadata.key)
        serviceNames[slice.metadata.key] = slice.serviceName
        byService[slice.serviceKey] = (self[slice.serviceKey] + [slice]).sorted { $0.metadata.key < $1.metadata.key }
        return old
    }

    /// Removes the slice with this key, and returns it.
    public mutating func remove(_ key: ObjectKey) -> EndpointSlice? {
        guard let name = serviceNames.removeValue(forKey: key) else { return nil }
        let service = ObjectKey(namespace: key.namespace, name: name)
        let slices = self[service]
        byService[service] = slices.count > 1 ? slices.filter { $0.metadata.key != key } : nil
        return slices.first { $0.metadata.key == key }
    }
}
