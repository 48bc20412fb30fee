// swift-tools-version: 6.0
import PackageDescription

/// A C library of the distribution: a module map and a shim header, found by pkg-config.
func library(_ name: String, _ pkgConfig: String? = nil, debian package: String? = nil) -> Target {
    .systemLibrary(name: name, path: "Sources/C/\(name)", pkgConfig: pkgConfig, providers: package.map { [.apt([$0])] })
}

/// A target in the folder of its layer. `HouseTests` derives the import and purity rules from that folder.
func module(
    _ name: String, in layer: String, dependencies: [Target.Dependency] = [], resources: [Resource]? = nil,
    swiftSettings: [SwiftSetting] = []
) -> Target {
    .target(
        name: name, dependencies: dependencies, path: "Sources/\(layer)/\(name)", resources: resources,
        swiftSettings: swiftSettings)
}

/// Optimizes in a debug build too. A whole module at once, and without debug information, compiles and runs faster than
/// file by file.
let alwaysOptimized: [SwiftSetting] = [
    .unsafeFlags(
        ["-O", "-whole-module-optimization", "-disable-batch-mode", "-num-threads", "2", "-gnone"],
        .when(configuration: .debug))
]

/// For what the simulation runs a million times. It runs some twenty times faster and compiles several times slower, so
/// only the Makefile's builds in .build-optimized ask for it.
let optimized = Context.environment["LBD_OPTIMIZE"] == nil ? [] : alwaysOptimized

/// For tests of which only the long ones need optimization.
let optimizedIfLong = Context.environment["LBD_OPTIMIZE"] == "long" ? alwaysOptimized : []

/// For what may loop over all Services, but not in a failover: a smaller program matters more there than speed.
let small: [SwiftSetting] = [.unsafeFlags(["-Osize"], .when(configuration: .release))]

/// For what the daemon runs seldom, or on little data. It calls the standard library's generic code instead of getting
/// specialized copies, and compiles in half the time. Only -Onone does that without naming a pass of the optimizer, but
/// it doubles the code that is locked in memory.
let unspecialized: [SwiftSetting] = [
    .unsafeFlags(["-Osize", "-Xllvm", "-sil-disable-pass=generic-specializer"], .when(configuration: .release))
]

/// For the commands, which mostly wait for the network.
let unoptimized: [SwiftSetting] = [.unsafeFlags(["-Onone"], .when(configuration: .release))]

/// A target in Tests/Unit.
func unitTests(
    _ name: String, dependencies: [Target.Dependency], exclude: [String] = [], swiftSettings: [SwiftSetting] = []
) -> Target {
    .testTarget(
        name: name, dependencies: dependencies + ["TestTier"], path: "Tests/Unit/\(name)", exclude: exclude,
        swiftSettings: swiftSettings)
}

let package = Package(
    name: "lbd",
    products: [.executable(name: "lbd", targets: ["lbd"])],
    targets: [
        library("CSystemd", "libsystemd", debian: "libsystemd-dev"),
        library("CCurl", "libcurl", debian: "libcurl4-openssl-dev"),
        library("CMicrohttpd", "libmicrohttpd", debian: "libmicrohttpd-dev"),
        library("CYAML", "yaml-0.1", debian: "libyaml-dev"),
        library("CExpat", "expat", debian: "libexpat1-dev"),
        library("CCrypto", "libcrypto", debian: "libssl-dev"),
        library("CNftnl", "libnftnl", debian: "libnftnl-dev"),
        library("CLinux"),

        module("Crypto", in: "Platform", dependencies: ["CCrypto"]),
        module("Wire", in: "Platform", swiftSettings: alwaysOptimized),
        module("Varlink", in: "Protocols", dependencies: ["Wire"]),
        module("Heartbeat", in: "Protocols", dependencies: ["Wire"], swiftSettings: optimized),
        module("System", in: "Platform", dependencies: ["Wire", "CLinux"]),
        module("EventLoop", in: "Platform", dependencies: ["System", "Wire", "CSystemd", "CLinux"]),
        module(
            "BGP", in: "Protocols", dependencies: ["Wire", "Crypto", "System", "EventLoop"], swiftSettings: optimized),
        module(
            "SWIM", in: "Protocols", dependencies: ["Wire", "Crypto", "System", "EventLoop"], swiftSettings: optimized),
        .target(name: "NetLink", dependencies: ["Wire", "System", "EventLoop", "CLinux"]),
        module("Netfilter", in: "Protocols", dependencies: ["Wire", "System", "EventLoop", "CNftnl"]),
        .target(name: "ARP", dependencies: ["Wire", "System", "EventLoop", "CLinux"], swiftSettings: optimized),
        module("DHCP", in: "Protocols", dependencies: ["Wire", "System", "EventLoop"], swiftSettings: unspecialized),
        module("HTTP", in: "Protocols", dependencies: ["Wire", "System", "EventLoop", "CMicrohttpd"]),
        .target(name: "KubeWatch", dependencies: ["Wire", "System", "EventLoop", "CCurl", "CLinux"]),
        module(
            "Model", in: "Core", dependencies: ["Wire", "NetLink", "ARP", "DHCP", "BGP", "KubeWatch"],
            swiftSettings: optimized),
        module(
            "Liveness", in: "Core", dependencies: ["Wire", "NetLink", "ARP", "KubeWatch", "Model"],
            swiftSettings: optimized),
        module(
            "ClusterState", in: "Core",
            dependencies: ["Wire", "Heartbeat", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch", "Model"],
            swiftSettings: optimized),
        module(
            "Membership", in: "Core",
            dependencies: [
                "Wire", "Crypto", "Heartbeat", "NetLink", "ARP", "SWIM", "KubeWatch", "Liveness", "ClusterState",
            ],
            swiftSettings: optimized),
        module(
            "Allocation", in: "Core",
            dependencies: ["Wire", "Crypto", "ARP", "DHCP", "KubeWatch", "ClusterState", "Membership"],
            swiftSettings: optimized),
        module(
            "Layer2", in: "Core",
            dependencies: [
                "Wire", "Heartbeat", "ARP", "SWIM", "KubeWatch", "ClusterState", "Membership", "Allocation",
            ],
            swiftSettings: optimized),
        module(
            "Balancer", in: "Core",
            dependencies: [
                "Wire", "Crypto", "Heartbeat", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch", "ClusterState",
                "Membership", "Allocation", "Layer2",
            ],
            swiftSettings: optimized),
        module("Discovery", in: "Core", dependencies: ["Wire", "SWIM", "Heartbeat", "KubeWatch", "Model"]),
        module("YAMLParser", in: "Platform", dependencies: ["Wire", "CYAML"]),
        module("XMLReader", in: "Platform", dependencies: ["CExpat"]),
        module(
            "Config", in: "Support",
            dependencies: ["Wire", "System", "NetLink", "BGP", "KubeWatch", "Model", "YAMLParser"],
            swiftSettings: small),
        module(
            "Reporting", in: "Support",
            dependencies: ["Wire", "System", "EventLoop", "BGP", "SWIM", "Varlink", "Model"],
            swiftSettings: small),
        module("FeatureAPI", in: "Support", dependencies: ["Wire", "EventLoop", "KubeWatch", "Model", "Reporting"]),
        module(
            "MDNS", in: "Features",
            dependencies: ["Wire", "System", "EventLoop", "ARP", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: small),
        module(
            "Bypass", in: "Features",
            dependencies: [
                "Wire", "System", "EventLoop", "NetLink", "KubeWatch", "Model", "Reporting", "FeatureAPI", "Netfilter",
            ]),
        module(
            "Ping", in: "Features",
            dependencies: ["Wire", "System", "EventLoop", "NetLink", "Netfilter", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: unspecialized),
        module(
            "PortMapping", in: "Features",
            dependencies: [
                "Wire", "Crypto", "System", "EventLoop", "NetLink", "Netfilter", "ARP", "KubeWatch", "Model",
                "XMLReader", "Reporting", "FeatureAPI", "CCurl", "CLinux",
            ],
            swiftSettings: unspecialized),
        module(
            "Connections", in: "Features",
            dependencies: [
                "Wire", "System", "EventLoop", "NetLink", "Netfilter", "KubeWatch", "Model", "Reporting", "FeatureAPI",
            ],
            swiftSettings: small),
        module(
            "Forwarding", in: "Features",
            dependencies: [
                "Wire", "System", "EventLoop", "NetLink", "Netfilter", "KubeWatch", "Model", "Reporting", "FeatureAPI",
            ]),
        module(
            "Apps", in: "Features",
            dependencies: ["Wire", "System", "EventLoop", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: small + optimized),
        module(
            "Notifications", in: "Features",
            dependencies: [
                "Wire", "System", "EventLoop", "Model", "YAMLParser", "Config", "Reporting", "FeatureAPI", "CCurl",
            ],
            swiftSettings: unspecialized),
        module(
            "Rescheduling", in: "Features",
            dependencies: ["Wire", "System", "EventLoop", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: unspecialized),
        module(
            "Web", in: "Daemon",
            dependencies: [
                "Wire", "Crypto", "System", "EventLoop", "ARP", "KubeWatch", "HTTP", "Model", "Config", "Reporting",
            ],
            resources: [.embedInCode("Page/page.css"), .embedInCode("Page/page.js")], swiftSettings: small),
        module(
            "ClusterSetup", in: "Tools",
            dependencies: ["Wire", "System", "EventLoop", "KubeWatch", "Model", "YAMLParser", "Config"],
            // Links to files in kubernetes/, so that a bare program can apply them.
            resources: [
                .embedInCode("Enrollment/lbd.yaml"), .embedInCode("Enrollment/definitions.yaml"),
                .embedInCode("Enrollment/reschedule.yaml"),
            ],
            swiftSettings: unoptimized),
        module(
            "DoctorChecks", in: "Tools",
            dependencies: [
                "Wire", "Crypto", "System", "EventLoop", "NetLink", "ARP", "DHCP", "KubeWatch", "Model", "YAMLParser",
                "Config", "Reporting", "ClusterSetup",
            ],
            swiftSettings: unoptimized),
        module(
            "Shell", in: "Daemon",
            dependencies: [
                "Wire", "Crypto", "System", "EventLoop", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch",
                "Heartbeat", "Model", "Discovery", "Balancer", "YAMLParser", "Config", "Reporting", "FeatureAPI",
                "MDNS", "Bypass", "Web", "Netfilter", "Connections", "Forwarding", "Ping", "PortMapping", "Apps",
                "Rescheduling", "Notifications",
            ]),
        .executableTarget(
            name: "lbd",
            dependencies: [
                "Wire", "System", "EventLoop", "KubeWatch", "Model", "YAMLParser", "Config", "Reporting",
                "ClusterSetup", "DoctorChecks", "Shell", "CLinux",
            ], swiftSettings: unoptimized),

        .target(name: "TestFiles", path: "Tests/Unit/TestFiles"),
        .target(name: "TestStatus", dependencies: ["Reporting"], path: "Tests/Unit/TestStatus"),
        .target(name: "TestClock", dependencies: ["Wire"], path: "Tests/Unit/TestClock"),
        .target(name: "TestTier", path: "Tests/Unit/TestTier"),
        unitTests("WireTests", dependencies: ["Wire", "Crypto"]),
        unitTests("VarlinkTests", dependencies: ["Varlink", "Wire"]),
        unitTests("HeartbeatTests", dependencies: ["Heartbeat", "Wire"], swiftSettings: optimizedIfLong),
        unitTests(
            "BGPTests", dependencies: ["BGP", "Wire", "System", "EventLoop", "TestClock"],
            swiftSettings: optimizedIfLong),
        unitTests(
            "SWIMTests", dependencies: ["SWIM", "Wire", "Crypto", "System", "EventLoop", "TestClock"],
            // Read from where they are.
            exclude: ["Captures"],
            swiftSettings: optimizedIfLong),
        unitTests("HouseTests", dependencies: ["TestFiles"]),
        unitTests("SystemTests", dependencies: ["System", "Wire"]),
        unitTests("EventLoopTests", dependencies: ["EventLoop", "System", "Wire"]),
        unitTests(
            "DiscoveryTests",
            dependencies: ["Wire", "SWIM", "Heartbeat", "KubeWatch", "Model", "NetLink", "Discovery"]),
        unitTests("YAMLParserTests", dependencies: ["YAMLParser"]),
        unitTests(
            "ConfigTests",
            dependencies: ["Wire", "NetLink", "BGP", "KubeWatch", "Model", "YAMLParser", "Config", "TestFiles"]),
        unitTests(
            "ReportingTests",
            dependencies: ["Wire", "System", "EventLoop", "Varlink", "Model", "Reporting", "TestFiles", "TestStatus"]),
        unitTests(
            "LivenessTests", dependencies: ["Wire", "NetLink", "ARP", "KubeWatch", "Model", "Liveness", "TestClock"]),
        unitTests("MDNSTests", dependencies: ["Wire", "NetLink", "KubeWatch", "Balancer", "MDNS", "TestClock"]),
        unitTests(
            "BypassTests",
            dependencies: [
                "Wire", "NetLink", "ARP", "Netfilter", "KubeWatch", "Model", "Liveness", "Reporting", "Bypass",
                "TestClock", "TestStatus",
            ]),
        unitTests(
            "ConnectionsTests", dependencies: ["Wire", "NetLink", "KubeWatch", "Model", "Reporting", "Connections"]),
        unitTests("AppsTests", dependencies: ["Wire", "KubeWatch", "Model", "Reporting", "Apps", "TestStatus"]),
        unitTests("NotificationsTests", dependencies: ["Wire", "Reporting", "Notifications"]),
        unitTests("ReschedulingTests", dependencies: ["Wire", "KubeWatch", "Model", "Reporting", "Rescheduling"]),
        unitTests("PingTests", dependencies: ["Wire", "Netfilter", "Ping"]),
        unitTests("PortMappingTests", dependencies: ["Wire", "KubeWatch", "XMLReader", "Reporting", "PortMapping"]),
        unitTests("ForwardingTests", dependencies: ["Wire", "NetLink", "KubeWatch", "Model", "Forwarding"]),
        unitTests(
            "WebTests",
            dependencies: [
                "Wire", "System", "EventLoop", "ARP", "KubeWatch", "HTTP", "Model", "Config", "Reporting", "Web",
                "TestStatus",
            ]),
        unitTests(
            "ClusterSetupTests", dependencies: ["Wire", "System", "KubeWatch", "Config", "ClusterSetup", "TestFiles"]),
        unitTests(
            "DoctorChecksTests",
            dependencies: [
                "Wire", "NetLink", "DHCP", "KubeWatch", "Model", "Config", "Reporting", "ClusterSetup", "DoctorChecks",
                "TestFiles", "TestStatus",
            ]),
        unitTests(
            "ShellTests",
            dependencies: [
                "Wire", "System", "EventLoop", "NetLink", "ARP", "BGP", "SWIM", "KubeWatch", "Heartbeat", "Discovery",
                "Balancer", "Config", "Reporting", "Shell",
            ]),
        unitTests("lbdTests", dependencies: ["lbd", "TestFiles"]),
        unitTests(
            "SampleTests",
            dependencies: [
                "Wire", "ARP", "BGP", "SWIM", "KubeWatch", "Heartbeat", "Model", "ClusterState", "Membership",
                "Allocation", "Layer2", "Balancer", "Config", "Reporting",
                "ClusterSetup", "MDNS", "Bypass", "PortMapping", "Connections", "Rescheduling", "Apps",
                "Notifications", "DoctorChecks", "Varlink", "Shell", "TestFiles",
            ],
            exclude: ["Keys"]),
        unitTests("NetLinkTests", dependencies: ["NetLink", "Wire"]),
        unitTests("ARPTests", dependencies: ["Wire", "System", "ARP", "TestClock", "TestFiles"]),
        unitTests("DHCPTests", dependencies: ["DHCP", "Wire", "TestClock"]),
        unitTests("KubeWatchTests", dependencies: ["KubeWatch", "Wire", "EventLoop", "System", "TestClock"]),
        unitTests(
            "BalancerTests",
            dependencies: [
                "Model", "ClusterState", "Membership", "Allocation", "Layer2", "Balancer", "Wire", "NetLink", "DHCP",
                "BGP", "SWIM", "KubeWatch", "TestClock",
            ]),
        .testTarget(
            name: "Simulation",
            dependencies: [
                "Wire", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch", "Heartbeat", "Model", "Discovery",
                "Liveness", "ClusterState", "Membership", "Allocation", "Layer2", "Balancer", "Reporting", "Bypass",
                "Connections", "PortMapping", "Rescheduling", "Apps", "Notifications", "TestTier",
            ],
            swiftSettings: optimized),
    ],
    swiftLanguageModes: [.v6]
)

// They link only with libFuzzer, which brings their `main`. Tests/Fuzz/build.sh asks for both.
if Context.environment["LBD_FUZZ"] != nil {
    let decoders: KeyValuePairs = [
        "ARP": "ARP", "Apps": "Apps", "BFD": "BGP", "BGP": "BGP", "Balancer": "Balancer", "Clients": "ARP",
        "Connections": "Connections", "DHCP": "DHCP", "Forwarding": "Forwarding", "Heartbeat": "Heartbeat",
        "JSON": "KubeWatch", "MDNS": "MDNS", "NetLink": "NetLink", "Notifications": "Notifications",
        "PortMapping": "PortMapping", "Rescheduling": "Rescheduling", "SWIM": "SWIM", "Varlink": "Varlink",
    ]
    for (name, module) in decoders {
        package.targets.append(
            .executableTarget(
                name: "Fuzz\(name)", dependencies: [.target(name: module), "Wire"],
                path: "Tests/Fuzz/Sources/Fuzz\(name)", swiftSettings: [.unsafeFlags(["-parse-as-library"])]))
    }
}
