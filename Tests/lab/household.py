"""The applications of a typical home, named as their Helm charts name them."""

from __future__ import annotations

from . import objects
from .cluster import Cluster

TITLES = ["Grafana", "Home Assistant", "Jellyfin", "Nextcloud", "Photos", "Pi-hole"]
"""The tiles after `install`."""


def ports(**numbers: int) -> list[objects.Json]:
    """spec.ports with these names, in which `_` stands for `-`."""
    return [
        {"name": name.replace("_", "-"), "protocol": "TCP", "port": number, "targetPort": 8080}
        for name, number in numbers.items()
    ]


def install(cluster: Cluster) -> None:
    """Six LoadBalancer Services and two Ingresses in the namespace `home`. Only raspberry has a pod for the photos."""
    home = cluster.namespace("home")
    cluster.pods(home, "web", cluster.nodes)
    cluster.pods(home, "immich", ["raspberry"])
    cluster.service(home, "traefik", "web", ports=ports(web=80, websecure=443))
    cluster.service(home, "pihole", "web", annotations={"lbd.io/title": "Pi-hole"})
    cluster.service(home, "mosquitto", "web", ports=ports(mqtt=1883, mqtt_ws=9001))
    cluster.service(home, "jellyfin", "web", ports=ports(http=8096))
    cluster.service(home, "home-assistant", "web", ports=ports(http=8123))
    grafana = objects.service("kube-prometheus-stack-grafana", home, selector={"app": "web"})
    grafana["metadata"]["labels"] = {"app.kubernetes.io/name": "grafana"}
    cluster.control.apply(grafana)
    cluster.service(home, "immich", type="ClusterIP")
    cluster.service(home, "nextcloud", "web", type="ClusterIP")
    traefik = cluster.address(home, "traefik")
    cluster.route(home, "immich", ["photos.home.arpa"], traefik)
    cluster.route(home, "nextcloud", ["nextcloud.example.org"], traefik, tls=[{"hosts": ["*.example.org"]}])
