"""Tests/Demo as a user runs it."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest
from lab.waiting import eventually

TESTS = Path(__file__).resolve().parents[1]
DEMO = [sys.executable, "-m", "Demo"]
LIMIT_SECONDS = 300
SUCCESS = "The demo succeeded and has cleaned up."


def namespaces(demo: subprocess.Popen[bytes]) -> list[Path]:
    return list(Path("/run/netns").glob(f"lbd-{demo.pid}-*"))


@contextlib.contextmanager
def running(output: Path, hold: str = "", prefix: Sequence[str] = ()) -> Iterator[subprocess.Popen[bytes]]:
    """The demo in a process group of its own, as in a terminal. It must leave no file, namespace or process."""
    # Not below tmp_path, which is too long for the daemons' sockets.
    with tempfile.TemporaryDirectory() as directory, output.open("w") as file:
        environment = os.environ | {"TMPDIR": directory, "HOLD": hold, "KUBE": ""}
        argv = [*prefix, *DEMO]
        demo = subprocess.Popen(argv, cwd=TESTS, env=environment, stdout=file, stderr=file, process_group=0)
        try:
            yield demo
        finally:
            demo.terminate()
            demo.wait(LIMIT_SECONDS)
        assert not os.listdir(directory) and not namespaces(demo)
        assert subprocess.run(["pgrep", "-af", directory], capture_output=True, text=True).stdout == ""


def test_it_shows_a_failover_in_60_lines(tmp_path: Path) -> None:
    output = tmp_path / "output"
    with running(output) as demo:
        assert demo.wait(LIMIT_SECONDS) == 0, output.read_text()
    text = output.read_text()
    assert len(text.splitlines()) <= 60 and text.splitlines()[-1] == SUCCESS, text
    # A SYN that is dropped during the failover is sent again, so those requests, about twelve, are only late.
    # A busy client sends fewer of them, and has a few in flight at the dead pod, which are lost.
    ((lost, late),) = re.findall(r"requests: (\d+) lost, (\d+) late .* The last began \d+\.\d\d s after", text)
    assert int(lost) < max(5, int(late)), text
    dead = re.findall(r"(\w+) loses power", text)[0]
    assert f"hello from web-{dead}" not in text.partition("loses power")[2]
    incident = rf"{dead} is unreachable since .* No app is down because of it. lbd sends the"
    assert re.search(incident, " ".join(text.split())), text
    assert "token" not in text, "lbd enroll printed a kubeconfig"


def test_it_works_where_the_package_has_added_its_user(tmp_path: Path) -> None:
    """The demo's daemons run as root, with kubeconfigs that the user lbd may not read."""
    output, users = tmp_path / "output", tmp_path / "passwd"
    users.write_text(Path("/etc/passwd").read_text() + "lbd:x:64999:64999::/nonexistent:/usr/sbin/nologin\n")
    script = f'mount --bind {users} /etc/passwd && exec "$@"'
    with running(output, prefix=["unshare", "--mount", "sh", "-c", script, "sh"]) as demo:
        assert demo.wait(LIMIT_SECONDS) == 0, output.read_text()


def test_the_commands_that_hold_prints_work(tmp_path: Path) -> None:
    output = tmp_path / "output"
    with running(output, hold="1") as demo:
        eventually("the demo holds", lambda: "Ctrl-C" in output.read_text() or demo.poll() is not None, LIMIT_SECONDS)
        text = output.read_text()
        commands = re.findall(r"^  sudo (.+)$", text, re.MULTILINE)
        assert [shlex.split(each)[2] for each in commands] == ["lbd", "lbd", "kubectl", "curl"], text
        for command in commands:
            done = subprocess.run(command, shell=True, capture_output=True, text=True, timeout=LIMIT_SECONDS)
            assert done.returncode == 0 and done.stdout, f"{command}\n{done.stdout}{done.stderr}"
        report = subprocess.check_output(f"{commands[0]} --json", shell=True, timeout=LIMIT_SECONDS)
        # The clock and the host are this machine's, so a hint about them is true. The demo has no phone to notify.
        ignored = ("clock", "host", "notifications")
        findings = [each for each in json.loads(report)["findings"] if each["topic"] not in ignored]
        assert findings and [f"{each['topic']}: {each['what']}" for each in findings if each["level"] != "fine"] == []

        (port,) = re.findall(r"http://127\.0\.0\.1:(\d+)/", text)
        listening = subprocess.check_output(["ss", "-Hltn", f"sport = :{port}"], text=True)
        assert [line.split()[3] for line in listening.splitlines()] == [f"127.0.0.1:{port}"]
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int(port), LIMIT_SECONDS)) as browser:
            browser.request("GET", "/")
            page = browser.getresponse()
            assert page.status == 200 and b"gooseberry" in page.read()
            # A browser's open connection must not delay the end.
            os.killpg(demo.pid, signal.SIGINT)
            assert demo.wait(60) == 0, output.read_text()
    assert len(output.read_text().splitlines()) <= 60, output.read_text()


@pytest.mark.parametrize("namespace_count", [1, 7], ids=["network", "pods"])
def test_ctrl_c_during_the_start_leaves_nothing(tmp_path: Path, namespace_count: int) -> None:
    output = tmp_path / "output"
    with running(output) as demo:
        eventually("the namespaces", lambda: len(namespaces(demo)) >= namespace_count, LIMIT_SECONDS, 0.01)

        def press_ctrl_c() -> bool:
            os.killpg(demo.pid, signal.SIGINT)
            return demo.poll() is not None

        eventually("the end", press_ctrl_c, LIMIT_SECONDS)
    assert demo.returncode == 130 and "Traceback" not in output.read_text(), output.read_text()


def test_ctrl_z_is_not_taken_for_ctrl_c() -> None:
    script = "from Demo.__main__ import pause; print(flush=True); pause(1)"
    with subprocess.Popen([sys.executable, "-c", script], cwd=TESTS, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        time.sleep(0.2)
        child.send_signal(signal.SIGSTOP)
        time.sleep(1)
        child.send_signal(signal.SIGCONT)
        assert child.wait(LIMIT_SECONDS) == 0


def test_without_root_it_names_only_that_reason() -> None:
    # A copy, because the user nobody may be unable to read the repository.
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o755)
        for name in ("lab", "Demo"):
            shutil.copytree(TESTS / name, Path(directory, name))
        done = subprocess.run(
            DEMO, cwd=directory, user="nobody", env={"PATH": "/none"}, capture_output=True, text=True, timeout=60
        )
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr == "demo: network namespaces need root: run sudo make demo\n"
