extension Pool {
    /// Whether a Service that asks for the pool `name` means this one.
    func isCalled(_ name: String) -> Bool { self.name == name }
}
