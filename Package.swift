// swift-tools-version: 6.0
import PackageDescription

/// A C library of the distribution: a module map and a shim header, found by pkg-config.
func library(_ name: String, _ pkgConfig: String? = nil, debian package: String? = nil) -> Target {
    .systemLibrary(name: name, pkgConfig: pkgConfig, providers: package.map { [.apt([$0])] })
}

/// Optimizes in a debug build too. A whole module at once, with line numbers as the only debug information, compiles
/// and runs faster than file by file.
let alwaysOptimized: [SwiftSetting] = [
    .unsafeFlags(
        ["-O", "-whole-module-optimization", "-disable-batch-mode", "-num-threads", "2", "-gline-tables-only"],
        .when(configuration: .debug))
]

/// For what the simulation runs a million times. It runs some twenty times faster and compiles several times slower, so
/// only the Makefile's builds in .build-optimized ask for it.
let optimized = Context.environment["LBD_OPTIMIZE"] == nil ? [] : alwaysOptimized

/// For what runs seldom: a smaller program matters more there than speed.
let small: [SwiftSetting] = [.unsafeFlags(["-Osize"], .when(configuration: .release))]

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
    products: [
        .executable(name: "lbd", targets: ["lbd"]),
        // For the fuzzers, which are a package of their own.
        .library(name: "Wire", targets: ["Wire"]),
        .library(name: "ARP", targets: ["ARP"]),
        .library(name: "BGP", targets: ["BGP"]),
        .library(name: "Forwarding", targets: ["Forwarding"]),
        .library(name: "DHCP", targets: ["DHCP"]),
        .library(name: "Balancer", targets: ["Balancer"]),
        .library(name: "Connections", targets: ["Connections"]),
        .library(name: "Heartbeat", targets: ["Heartbeat"]),
        .library(name: "KubeWatch", targets: ["KubeWatch"]),
        .library(name: "MDNS", targets: ["MDNS"]),
        .library(name: "NetLink", targets: ["NetLink"]),
        .library(name: "Notifications", targets: ["Notifications"]),
        .library(name: "PortMapping", targets: ["PortMapping"]),
        .library(name: "Rescheduling", targets: ["Rescheduling"]),
        .library(name: "SWIM", targets: ["SWIM"]),
        .library(name: "Varlink", targets: ["Varlink"]),
    ],
    targets: [
        library("CSystemd", "libsystemd", debian: "libsystemd-dev"),
        library("CCurl", "libcurl", debian: "libcurl4-openssl-dev"),
        library("CMicrohttpd", "libmicrohttpd", debian: "libmicrohttpd-dev"),
        library("CYAML", "yaml-0.1", debian: "libyaml-dev"),
        library("CExpat", "expat", debian: "libexpat1-dev"),
        library("CCrypto", "libcrypto", debian: "libssl-dev"),
        library("CNftnl", "libnftnl", debian: "libnftnl-dev"),
        library("CLinux"),

        .target(name: "Crypto", dependencies: ["CCrypto"]),
        .target(name: "Wire", swiftSettings: alwaysOptimized),
        .target(name: "Varlink", dependencies: ["Wire"]),
        .target(name: "Heartbeat", dependencies: ["Wire"], swiftSettings: optimized),
        .target(name: "System", dependencies: ["Wire", "CLinux"]),
        .target(name: "EventLoop", dependencies: ["System", "Wire", "CSystemd", "CLinux"]),
        .target(name: "BGP", dependencies: ["Wire", "Crypto", "System", "EventLoop"], swiftSettings: optimized),
        .target(name: "SWIM", dependencies: ["Wire", "Crypto", "System", "EventLoop"], swiftSettings: optimized),
        .target(name: "NetLink", dependencies: ["Wire", "System", "EventLoop", "CLinux"]),
        .target(name: "Netfilter", dependencies: ["Wire", "System", "EventLoop", "CNftnl"]),
        .target(name: "ARP", dependencies: ["Wire", "System", "EventLoop", "CLinux"], swiftSettings: optimized),
        .target(name: "DHCP", dependencies: ["Wire", "System", "EventLoop"], swiftSettings: small),
        .target(name: "HTTP", dependencies: ["Wire", "System", "EventLoop", "CMicrohttpd"]),
        .target(name: "KubeWatch", dependencies: ["Wire", "System", "EventLoop", "CCurl", "CLinux"]),
        .target(
            name: "Model", dependencies: ["Wire", "NetLink", "ARP", "DHCP", "BGP", "KubeWatch"],
            swiftSettings: optimized),
        .target(
            name: "Liveness", dependencies: ["Wire", "NetLink", "ARP", "KubeWatch", "Model"], swiftSettings: optimized),
        .target(
            name: "Balancer",
            dependencies: [
                "Wire", "Crypto", "Heartbeat", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch", "Model",
                "Liveness",
            ],
            swiftSettings: optimized),
        .target(name: "Discovery", dependencies: ["Wire", "SWIM", "Heartbeat", "KubeWatch", "Model"]),
        .target(name: "YAMLParser", dependencies: ["Wire", "CYAML"]),
        .target(name: "XMLReader", dependencies: ["CExpat"]),
        .target(
            name: "Config", dependencies: ["Wire", "System", "NetLink", "BGP", "KubeWatch", "Model", "YAMLParser"],
            swiftSettings: small),
        .target(
            name: "Reporting", dependencies: ["Wire", "System", "EventLoop", "BGP", "SWIM", "Varlink", "Model"],
            swiftSettings: small),
        .target(name: "FeatureAPI", dependencies: ["Wire", "EventLoop", "KubeWatch", "Model", "Reporting"]),
        .target(
            name: "MDNS",
            dependencies: ["Wire", "System", "EventLoop", "ARP", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: small),
        .target(
            name: "Bypass",
            dependencies: [
                "Wire", "System", "EventLoop", "NetLink", "KubeWatch", "Model", "Reporting", "FeatureAPI", "Netfilter",
            ]),
        .target(
            name: "Ping",
            dependencies: ["Wire", "System", "EventLoop", "NetLink", "Netfilter", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: small),
        .target(
            name: "PortMapping",
            dependencies: [
                "Wire", "Crypto", "System", "EventLoop", "NetLink", "Netfilter", "ARP", "KubeWatch", "Model",
                "XMLReader", "Reporting", "FeatureAPI", "CCurl", "CLinux",
            ],
            swiftSettings: small),
        .target(
            name: "Connections",
            dependencies: [
                "Wire", "System", "EventLoop", "NetLink", "Netfilter", "KubeWatch", "Model", "Reporting", "FeatureAPI",
            ],
            swiftSettings: small),
        .target(
            name: "Forwarding",
            dependencies: [
                "Wire", "System", "EventLoop", "NetLink", "Netfilter", "KubeWatch", "Model", "Reporting", "FeatureAPI",
            ]),
        .target(
            name: "Apps",
            dependencies: ["Wire", "System", "EventLoop", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: small),
        .target(
            name: "Notifications",
            dependencies: [
                "Wire", "System", "EventLoop", "Model", "YAMLParser", "Config", "Reporting", "FeatureAPI", "CCurl",
            ],
            swiftSettings: small),
        .target(
            name: "Rescheduling",
            dependencies: ["Wire", "System", "EventLoop", "KubeWatch", "Model", "Reporting", "FeatureAPI"],
            swiftSettings: small),
        .target(
            name: "Web",
            dependencies: [
                "Wire", "Crypto", "System", "EventLoop", "ARP", "KubeWatch", "HTTP", "Model", "Config", "Reporting",
            ],
            resources: [.embedInCode("Page/page.css"), .embedInCode("Page/page.js")], swiftSettings: small),
        .target(
            name: "ClusterSetup", dependencies: ["Wire", "System", "EventLoop", "KubeWatch", "YAMLParser", "Config"],
            // Links to files in kubernetes/, so that a bare program can apply them.
            resources: [
                .embedInCode("Enrollment/lbd.yaml"), .embedInCode("Enrollment/definitions.yaml"),
                .embedInCode("Enrollment/reschedule.yaml"),
            ],
            swiftSettings: small),
        .target(
            name: "DoctorChecks",
            dependencies: [
                "Wire", "Crypto", "System", "EventLoop", "NetLink", "ARP", "DHCP", "KubeWatch", "Model", "YAMLParser",
                "Config", "Reporting", "ClusterSetup",
            ],
            swiftSettings: small),
        .target(
            name: "Shell",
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
            ], swiftSettings: small),

        .target(name: "TestFiles", path: "Tests/Unit/TestFiles"),
        .target(name: "TestStatus", dependencies: ["Reporting"], path: "Tests/Unit/TestStatus"),
        .target(name: "TestClock", dependencies: ["Wire"], path: "Tests/Unit/TestClock"),
        .target(name: "TestTier", path: "Tests/Unit/TestTier"),
        unitTests("WireTests", dependencies: ["Wire", "Crypto"]),
        unitTests("VarlinkTests", dependencies: ["Varlink", "Wire"]),
        unitTests("HeartbeatTests", dependencies: ["Heartbeat", "Wire"], swiftSettings: optimized),
        unitTests(
            "BGPTests", dependencies: ["BGP", "Wire", "System", "EventLoop", "TestClock"],
            swiftSettings: optimized),
        unitTests(
            "SWIMTests", dependencies: ["SWIM", "Wire", "Crypto", "System", "EventLoop", "TestClock"],
            // Read from where they are.
            exclude: ["Captures"],
            swiftSettings: optimized),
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
                "Wire", "ARP", "BGP", "SWIM", "KubeWatch", "Heartbeat", "Model", "Balancer", "Config", "Reporting",
                "ClusterSetup", "MDNS", "Bypass", "PortMapping", "Connections", "Rescheduling", "Apps",
                "Notifications", "Shell", "TestFiles",
            ]),
        unitTests("NetLinkTests", dependencies: ["NetLink", "Wire"]),
        unitTests("ARPTests", dependencies: ["Wire", "System", "ARP", "TestClock", "TestFiles"]),
        unitTests("DHCPTests", dependencies: ["DHCP", "Wire", "TestClock"]),
        unitTests("KubeWatchTests", dependencies: ["KubeWatch", "Wire", "EventLoop", "System", "TestClock"]),
        unitTests(
            "BalancerTests",
            dependencies: ["Model", "Balancer", "Wire", "NetLink", "DHCP", "BGP", "SWIM", "KubeWatch", "TestClock"]),
        .testTarget(
            name: "Simulation",
            dependencies: [
                "Wire", "NetLink", "ARP", "DHCP", "BGP", "SWIM", "KubeWatch", "Heartbeat", "Model", "Discovery",
                "Liveness", "Balancer", "Reporting", "Bypass", "Connections", "PortMapping", "Rescheduling", "TestTier",
            ],
            swiftSettings: optimized),
    ],
    swiftLanguageModes: [.v6]
)
