import Wire

/// Turns symptoms that recur into warnings.
struct Warnings {
    private struct Evidence {
        /// The readings with the symptom.
        var count = 0
        var seenAt: Instant
    }

    /// How long a warning outlasts its symptom: time for the user to run the doctor.
    static let lifetime = Duration.seconds(300)
    /// A NetworkPolicy that denies one client among others would otherwise fill the journal.
    private static let repeatTime = Duration.seconds(3_600)
    private static let limit = 32

    private var evidence: [Symptom: Evidence] = [:]
    private var toldAt: [Symptom: Instant] = [:]

    /// The symptoms to warn of now.
    var current: [Symptom] { evidence.filter { $1.count >= $0.readingThreshold }.keys.sorted() }

    /// Forgets the symptoms of what is gone.
    mutating func pruneSymptoms(keeping targets: Targets) { evidence = evidence.filter { $0.key.concerns(targets) } }

    /// Counts one reading, and returns the warnings for the journal.
    mutating func updateSymptoms(seen: Set<Symptom>, refuted: Set<Symptom>, at now: Instant) -> [Symptom] {
        evidence = evidence.filter {
            !refuted.contains($0)
                && now < $1.seenAt.advanced(by: $1.count < $0.readingThreshold ? DataPathChecker.pause : Self.lifetime)
        }
        for symptom in seen.subtracting(refuted).sorted() where evidence[symptom] != nil || evidence.count < Self.limit
        {
            evidence[symptom] = Evidence(count: (evidence[symptom]?.count ?? 0) + 1, seenAt: now)
        }
        toldAt = toldAt.filter { now < $0.value.advanced(by: Self.repeatTime) }
        let fresh = current.filter { toldAt[$0] == nil }
        for symptom in fresh { toldAt[symptom] = now }
        return fresh
    }
}
