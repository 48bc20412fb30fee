import Wire

/// Requests to the default gateway. No method takes a host, so no reply can lead lbd to another one.
///
/// Each waits for its reply, and throws `Refusal.silent` if none comes.
protocol Link {
    /// The Service's address, from which the requests come.
    var source: IPAddress { get }

    /// Sends a datagram to the port of PCP and NAT-PMP, and returns the first reply that `decode` accepts.
    func exchange<Reply>(_ request: [UInt8], decode: ([UInt8]) -> Reply?) throws(Refusal) -> Reply

    /// Finds the gateway's UPnP description by `SSDP`.
    func search() throws(Refusal) -> Location

    /// The body of the reply to an HTTP GET, or to a POST of `soap`.
    func fetch(_ location: Location, soap: (action: String, body: String)?) throws(Refusal) -> [UInt8]
}
