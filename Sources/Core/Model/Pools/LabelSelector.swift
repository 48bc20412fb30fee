/// Chooses objects by their labels (metav1.LabelSelector): all its requirements must hold.
public struct LabelSelector: Hashable, Sendable {
    /// How a label is compared with a requirement's values.
    public enum Operator: String, CaseIterable, Hashable, Sendable {
        case isIn = "In"
        case notIn = "NotIn"
        case exists = "Exists"
        case doesNotExist = "DoesNotExist"
    }

    /// One of `matchExpressions`; a `matchLabels` entry is read as `In` with one value.
    public struct Requirement: Hashable, Sendable {
        /// The label's key.
        public var key: String
        /// The comparison.
        public var comparison: Operator
        /// What is compared with; empty for `Exists` and `DoesNotExist`.
        public var values: [String]

        /// A requirement on the label `key`.
        public init(key: String, comparison: Operator, values: [String]) {
            self.key = key
            self.comparison = comparison
            self.values = values
        }
    }

    /// The requirements: `matchLabels` ascending by key, then `matchExpressions` as written.
    public var requirements: [Requirement]

    /// A selector of the objects that meet all of `requirements`.
    public init(requirements: [Requirement]) { self.requirements = requirements }

    /// Whether an object with these labels meets all requirements. As in Kubernetes, a missing label is in no list of
    /// values.
    public func matches(_ labels: [String: String]) -> Bool {
        requirements.allSatisfy { requirement in
            let value = labels[requirement.key]
            return switch requirement.comparison {
            case .isIn: value.map(requirement.values.contains) ?? false
            case .notIn: value.map { !requirement.values.contains($0) } ?? true
            case .exists: value != nil
            case .doesNotExist: value == nil
            }
        }
    }
}

extension [LabelSelector] {
    /// Whether an object with these labels is selected: any of the selectors matches, or there are none. True if the
    /// labels are not known.
    package func isEmptyOrAnyMatches(_ labels: [String: String]?) -> Bool {
        guard let labels, !isEmpty else { return true }
        return contains { $0.matches(labels) }
    }
}
