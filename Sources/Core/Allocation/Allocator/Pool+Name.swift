extension Pool {
    /// Whether a Service that asks for the pool `name` means this one. A DHCP pool has two names, since an
    /// IPAddressPool may take its own: see `Pools.addingConfigMapPools`.
    func matchesName(_ name: String) -> Bool {
        guard self.name != name else { return true }
        return isLeased && (self.name == name + Pools.leasedSuffix || name == self.name + Pools.leasedSuffix)
    }
}
