/// The forwards that the router may have, as each node keeps them in its state file.
struct SavedForwards: Equatable {
    /// The key in that file.
    static let key = "forwards"

    /// Those that are granted and wanted. They are renewed after a start without the API server.
    var open: [Entry] = []
    /// The others.
    var closing: [Entry] = []

    var entries: [Entry] { open + closing }

    var table: [String: [String]] {
        ["open": open, "closing": closing].filter { !$0.value.isEmpty }.mapValues { [Entry.encode($0)] }
    }
}

extension SavedForwards {
    init(table: [String: [String]]) {
        self.init(open: Entry.decode(table["open"]?.first), closing: Entry.decode(table["closing"]?.first))
    }

    init(_ entries: [Entry], wanted: [Forward]) {
        self.init()
        for var entry in entries where entry.mayExist {
            if entry.method != nil, entry.isClosing != true, wanted.contains(entry.forward) {
                open.append(entry)
            } else {
                entry.isClosing = true
                closing.append(entry)
            }
        }
    }
}
