import KubeWatch
import Wire

extension Service {
    /// `text` without white space around it; nil where nothing is left.
    package static func trimmedOrNilIfBlank(_ text: String) -> String? {
        guard let first = text.firstIndex(where: { !$0.isWhitespace }),
            let last = text.lastIndex(where: { !$0.isWhitespace })
        else { return nil }
        return String(text[first...last])
    }

    /// The addresses in the status, ascending, each once; what does not parse is left out.
    package var ingressAddresses: [IPAddress] {
        switch ingress.count {
        case 0: return []
        case 1: return ingress[0].address.map { [$0] } ?? []
        default: return Set(ingress.compactMap(\.address)).sorted()
        }
    }
}

extension Service.Ingress {
    /// The address; nil for a host name, and for what does not parse.
    fileprivate var address: IPAddress? {
        switch self {
        case .ip(let text), .proxy(let text): IPAddress(text)
        case .hostname: nil
        }
    }
}
