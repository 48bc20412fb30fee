import FoundationEssentials
import Reporting

extension NodeStatus {
    /// The status in `json`, as a daemon sends it.
    package init(json: String) throws {
        self = try JSONDecoder().decode(NodeStatus.self, from: Data(json.utf8))
    }

    /// The JSON of a status with something in every part.
    package static let busyJSON = #"""
        {"node":"gooseberry","version":"1.2","leader":"blackberry","problems":[
        "new pools refused: ConfigMap metallb-system/config:4:5: error: the range 192.168.2.128-192.168.2.255 overlaps with another one"],
        "lastError":{"message":"node \"raspberry\" is dead: its Lease was not renewed for 40 s","secondsAgo":125},
        "placement":{"mode":"dummy","addresses":["192.168.2.128"]},
        "hostAddresses":[{"address":{"address":"192.168.2.10","owner":"gooseberry","advertisers":[],
        "interfaces":["eth0"],"announcedSeconds":750},"checks":[{"node":"blackberry","result":"fails"},
        {"node":"gooseberry","result":"passes"}]}],
        "services":[
        {"namespace":"default","name":"db","addresses":[{"address":"192.168.2.129","owner":"blackberry",
        "advertisers":[],"interfaces":[]}],"readyEndpoints":1},
        {"namespace":"default","name":"new","addresses":[],"readyEndpoints":12,
        "problem":"no free IPv4 address in any pool with auto-assign"},
        {"namespace":"kube-verify","name":"web","addresses":[{"address":"192.168.2.128","owner":"gooseberry",
        "advertisers":[],"interfaces":["eth0","eth1"],"announcedSeconds":7300},{"address":"fd00::128","advertisers":["blackberry","raspberry"],"interfaces":[]}],
        "readyEndpoints":3}],
        "pools":[{"name":"home","protocol":"layer2","autoAssign":true,"addresses":["192.168.2.128-192.168.2.255"],
        "used":2,"free":125,"conflicts":[{"address":"192.168.2.131","station":"b8:27:eb:12:34:56"}]},{"name":"six","protocol":"bgp","autoAssign":false,"addresses":["fd00::1-fd00::ffff",
        "fd01::1-fd02::1"],"used":0,"free":9223372036854775807,"conflicts":[]}],
        "members":[{"name":"blackberry","alive":true,"addresses":["10.77.0.12/24","192.168.2.12/24"],
        "kubeProxy":"healthy"},
        {"name":"raspberry","alive":false,"addresses":[],"problem":"there is no Node of this name"}],
        "gossip":[{"name":"blackberry","status":"alive","address":"192.168.2.12:7946","seconds":7300,"stretch":3},
        {"name":"raspberry","status":"dead","address":"[fd00::13]:7946","seconds":4}],
        "gossipTraffic":{"received":3,"sent":4,"undecryptable":1,"malformed":0},
        "peers":[{"address":"192.168.2.1","port":179,"asn":64513,"state":"Established","seconds":7300,"announced":3,
        "wanted":4,"received":0,"capabilities":["IPv4 unicast","route refresh"],"bfd":"Up"},
        {"address":"fd00::1","port":179,"asn":4200000000,"state":"Active","seconds":5,"announced":0,"wanted":4,
        "received":0,"capabilities":[],"lastError":"cannot connect: Connection refused"}]}
        """#
}
