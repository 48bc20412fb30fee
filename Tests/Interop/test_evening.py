"""An owner's evening, with a real ntfy: what is done on purpose sends nothing, and each fault one alarm and one end."""

import json
import re
import signal
import time

from lab import objects, page
from lab.fixtures import folder_of, use
from lab.lan import NODES
from lab.phone import Ntfy, wait_until_apps_are_up
from lab.pod_cluster import load_balancer_addresses, pod_cluster
from lab.waiting import eventually
from test_notifications import notifying, wait_for

SERVER, DRAINED, PULLED = NODES
PLACES = {"traefik": SERVER, "paperless": DRAINED, "pihole": DRAINED, "jellyfin": PULLED, "minecraft": PULLED}
HTTP = [{"name": "web", "port": 80, "targetPort": 8080}]
LONG_SECONDS = 40
"""Longer than an outage needs for an alarm, or an incident for its end."""
TOLERANCE_SECONDS = 6


class Evening:
    def __init__(self, cluster, ntfy):
        self.cluster, self.ntfy, self.pods = cluster, ntfy, {}

    def states(self, node=SERVER):
        apps = self.cluster.nodes[node].status().get("apps", [])
        return {app["name"].lower(): app.get("suppression", app["state"]) for app in apps}

    def wait_for_states(self, node=SERVER, others="up", **states):
        wanted = dict.fromkeys(PLACES, others) | states
        eventually(f"the states {states}", lambda: self.states(node) == wanted, 60, pause=0.5)

    def look(self, name, node=SERVER):
        """The page and the status, which never say that all is well in these states."""
        said = self.cluster.nodes[node].page() + self.cluster.nodes[node].command("status")
        assert "All apps are up" not in said and "All is well" not in said, name
        return said

    def start_pod(self, name, node):
        self.pods[name] = self.cluster.add_pod(f"{name}-{node}", node)
        self.cluster.select(name, [self.pods[name]])

    def wait_for_reply(self, name):
        """Returns the time of the first request that the app answers."""
        address = load_balancer_addresses(self.cluster.control.get(f"{objects.SERVICES}/{name}"))[0]
        curl = ("curl", "--silent", "--max-time", "1", f"http://{address}/")
        eventually(name, lambda: self.cluster.lan.client.namespace.run(*curl, check=False).returncode == 0, 60)
        return time.time()

    def restart_pods(self, node):
        self.cluster.flannel.publish(self.cluster.lan.nodes[node])
        for pod in self.pods.values():
            if pod.host.name == node:
                self.cluster.recreate(pod)
                self.cluster.set_ready(pod, True)
        self.cluster.data_path.renew()

    def assert_silence(self, count=0):
        time.sleep(LONG_SECONDS)
        assert len(self.ntfy.messages()) == count, self.ntfy.messages()

    def install(self):
        for name in PLACES:
            self.cluster.add_service(name, [], PLACES[name], ports=HTTP)
        self.wait_for_states(others="starting")
        self.look("starting")
        self.assert_silence()
        for name, node in PLACES.items():
            self.start_pod(name, node)
        wait_until_apps_are_up(self.cluster.nodes.values(), len(PLACES))

    def drain_and_reboot(self):
        """Paperless moves, and Pi-hole waits for its node."""
        cluster = self.cluster
        cluster.control.kubectl("cordon", DRAINED)
        for name in ("paperless", "pihole"):
            cluster.delete_pod(self.pods.pop(name))
        self.wait_for_states(paperless="maintenance", pihole="maintenance")
        self.start_pod("paperless", SERVER)
        cluster.nodes[DRAINED].process.signal(signal.SIGUSR2)
        assert cluster.nodes[DRAINED].process.wait() == 0
        cluster.power_off(DRAINED)
        self.assert_silence()
        assert f"{DRAINED} and Pihole are in maintenance" in self.look("maintenance")
        cluster.boot(DRAINED)
        cluster.start_k3s(DRAINED)
        self.restart_pods(DRAINED)
        cluster.control.kubectl("uncordon", DRAINED)
        self.start_pod("pihole", DRAINED)
        self.wait_for_states()

    def scale_to_zero(self):
        self.cluster.control.kubectl("annotate", "service", "minecraft", "lbd.io/monitor=false")
        # The maintenance is over by then, and excuses nothing.
        self.assert_silence()
        self.cluster.delete_pod(self.pods.pop("minecraft"))
        self.assert_silence()
        assert "All monitored apps are up." in self.look("unmonitored")
        assert page.cards(self.cluster.nodes[SERVER].page())["Minecraft"][0] == "down"

    def pull_a_plug(self):
        began = time.time()
        self.cluster.power_off(PULLED)
        (alarm,) = wait_for(self.ntfy, 1)
        assert time.time() - began < 45 and self.ntfy.published()[0]["title"] == "Jellyfin is down"
        assert alarm.startswith(f"{PULLED} is unreachable since ") and "Check the power" in alarm
        self.look("dead node")
        self.cluster.boot(PULLED)
        back = time.time()
        self.cluster.start_k3s(PULLED)
        self.restart_pods(PULLED)
        ended = self.wait_for_reply("jellyfin")
        end = wait_for(self.ntfy, 2)[1]
        assert "Jellyfin is up again" in end
        self.assert_times(f"node/{PULLED}", [alarm, end], began, back, ended)

    def stop_the_server(self):
        """As `systemctl stop k3s`: the pods go on."""
        began = time.time()
        self.cluster.control.stop()
        self.wait_for_states(DRAINED, others="unknown", minecraft="unmonitored")
        alarm = wait_for(self.ntfy, 3, 150)[2]
        assert 120 <= time.time() - began < 135 and alarm.startswith(f"The control plane on {SERVER} is unavailable")
        self.look("no control plane", DRAINED)
        self.cluster.control.start()
        self.wait_for_states(minecraft="unmonitored")
        ended = time.time()
        self.assert_times(f"node/{SERVER}", [alarm, wait_for(self.ntfy, 4)[3]], began, ended)

    def assert_times(self, id, messages, *truths):
        """The messages have minutes or a duration. The sender's history has the seconds behind them."""
        margins = (-TOLERANCE_SECONDS, TOLERANCE_SECONDS)
        minutes = {time.strftime("%H:%M", time.localtime(each + margin)) for each in truths for margin in margins}
        for message in messages:
            assert set(re.findall(r"\d\d:\d\d", message)) <= minutes and len(message.split()) <= 36, message
            assert not re.search("at least|or earlier", message)
            for seconds in re.findall(r"for (\d+) s", message):
                assert abs(int(seconds) - (truths[1] - truths[0])) <= TOLERANCE_SECONDS, message

        def stored():
            file = self.cluster.nodes[DRAINED].saved.parent / "history/incidents.json"
            return [each for each in json.loads(file.read_text())["availability"]["past"] if each["id"] == id]

        (incident,) = eventually("the history", stored, 90, pause=1)
        assert abs(incident["start"] - truths[0]) <= TOLERANCE_SECONDS, (incident, truths)
        assert abs(incident["end"] - truths[-1]) <= TOLERANCE_SECONDS, (incident, truths)


def test_only_the_faults_of_an_evening_send_messages(request, folder):
    own = folder_of(request, folder)
    with pod_cluster(own) as cluster, Ntfy(cluster.lan.client, own) as ntfy:
        use(request, cluster)
        role = {"metadata": {"labels": {"node-role.kubernetes.io/control-plane": "true"}}}
        cluster.control.api("PATCH", f"/api/v1/nodes/{SERVER}", role)
        with notifying(cluster, ntfy.url, own):
            evening = Evening(cluster, ntfy)
            evening.install()
            evening.drain_and_reboot()
            evening.scale_to_zero()
            evening.pull_a_plug()
            evening.stop_the_server()
            evening.assert_silence(4)
            assert [each["tags"] for each in ntfy.published()] == [["warning"], ["white_check_mark"]] * 2
            print("\n".join(f"{each['title']}: {each['message']}" for each in ntfy.published()))
