"""The package's build compiles only what has changed, with as many jobs as fit into memory."""

import gzip
import shutil

import pytest

from debian import ARCHITECTURE, REPOSITORY, SCRIPTS, Package, run
from lab.waiting import BUILD_SECONDS


@pytest.fixture
def checkout(tmp_path):
    """A copy without what was built."""
    ignored = shutil.ignore_patterns(".git", ".build*", "dist", "__pycache__")
    copy = shutil.copytree(REPOSITORY, tmp_path / "lbd", symlinks=True, ignore=ignored)
    run("git", "init", "--quiet", copy)
    return copy


def build(checkout):
    run(checkout / "scripts/make-deb", ARCHITECTURE, checkout / "dist", env={"CLEAN": ""})
    (path,) = checkout.glob("dist/lbd_*.deb")
    return Package(path).unpack(checkout.parent / "unpacked")


def objects(root):
    """When each object file of the kept build was written."""
    return {path: path.stat().st_mtime_ns for path in root.parent.glob("tree-*/lbd/debian/build/**/*.o")}


def append(path, text):
    path.write_text(path.read_text() + text)


@pytest.mark.timeout(BUILD_SECONDS)
def test_a_change_to_the_docs_compiles_nothing(checkout, root):
    # The kept build may be of another checkout.
    program, before = (build(checkout) / "usr/bin/lbd").read_bytes(), objects(root)
    assert len(before) > 100
    (checkout / "Sources/Support/Reporting/Version.swift").touch()
    for name in ("README.md", "docs/lbd.8"):
        append(checkout / name, "A new line.\n")
    built = build(checkout)
    assert objects(root) == before
    assert (built / "usr/bin/lbd").read_bytes() == program
    assert b"A new line." in (built / "usr/share/doc/lbd/README.md").read_bytes()
    assert b"A new line." in gzip.decompress((built / "usr/share/man/man8/lbd.8.gz").read_bytes())


@pytest.mark.parametrize("architecture", ["amd64", "arm64"])
def test_only_the_pis_program_is_linked_for_the_cortex_a53(architecture):
    """lld refuses the flag for amd64. release/test_arm64.py looks at the result."""
    make = ("make", "--dry-run", "--what-if=Package.swift", f"--directory={REPOSITORY}", "--file=debian/rules")
    target = "override_dh_auto_build"
    said = run("dpkg-architecture", "--force", f"--host-arch={architecture}", "--command", *make, target)
    assert ("-Xclang-linker -Xswiftc -Wl,--fix-cortex-a53-843419" in said.stdout) == (architecture == "arm64")


def on_a_pi(folder, megabytes, *argv, cgroup=None, jobs=""):
    """Runs a command that sees four cores, this much available memory, and these files in /sys/fs/cgroup."""
    (folder / "meminfo").write_text(f"MemAvailable: {megabytes << 10} kB\nSwapFree: 8000000 kB\n")
    (folder / "cgroup/memory").mkdir(parents=True)
    for name, text in (cgroup or {}).items():
        (folder / "cgroup" / name).write_text(f"{text}\n")
    script = 'mount --bind "$0/meminfo" /proc/meminfo; mount --bind "$0/cgroup" /sys/fs/cgroup; exec "$@"'
    environment = {"OMP_NUM_THREADS": "4", "JOBS": jobs, "LBD_CACHE": str(folder / "cache")}
    return run("unshare", "--mount", "sh", "-ec", script, folder, *argv, check=False, env=environment)


@pytest.mark.parametrize("megabytes, cgroup, jobs", [
    (7500, {}, 4), (3300, {}, 2), (1650, {}, 1),
    (7500, {"memory.max": "max"}, 4),
    (7500, {"memory.max": 3 << 30, "memory.stat": f"anon {1 << 30}\nfile {2 << 30}\nanon_thp 0"}, 1),
    (7500, {"memory/memory.limit_in_bytes": 3 << 30, "memory/memory.stat": "total_rss 0\ntotal_rss_huge 0"}, 2),
])
def test_the_jobs_fit_into_memory(tmp_path, megabytes, cgroup, jobs):
    done = on_a_pi(tmp_path, megabytes, SCRIPTS / "build-jobs", "release", cgroup=cgroup)
    assert (done.returncode, done.stdout.splitlines()[-1]) == (0, str(jobs))


@pytest.mark.parametrize("jobs, status, printed", [("1", 0, "1\n"), ("two", 1, "JOBS=two is not"), ("0", 1, "JOBS=0")])
def test_the_user_can_choose_the_jobs(tmp_path, jobs, status, printed):
    done = on_a_pi(tmp_path, 700, SCRIPTS / "build-jobs", "release", jobs=jobs)
    assert done.returncode == status and done.stdout.startswith(printed)


def test_too_little_memory_stops_the_build_before_it_begins(checkout, tmp_path):
    done = on_a_pi(tmp_path, 700, "make", f"--directory={checkout}", "deb")
    assert done.returncode != 0 and "only 700 MB" in done.stdout and "sudo make deb ARCH=arm64" in done.stdout
    assert not (tmp_path / "cache").exists()
