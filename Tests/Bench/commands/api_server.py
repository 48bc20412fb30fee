"""Measures how long the API servers of three nodes cannot be reached at their one address after a fault, with lbd and
with keepalived, and prints a table.

Everything is in network namespaces of this machine. Started by `sudo make bench-api-server`; TRIALS is the number of
trials of each fault, 100 unless told otherwise. Exit status 0: all could be measured; no figure is judged.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
import tempfile
from pathlib import Path

from Bench.api_server import Keepalived, Lbd, keepalived, measure, table
from Bench.progress import say


def main() -> int:
    """The command."""
    parser = argparse.ArgumentParser(description="Measure the failover of the API servers' address.")
    parser.add_argument("--trials", type=int, default=int(os.environ.get("TRIALS", "100")), help="of each fault")
    parser.add_argument("--json", type=Path, metavar="FILE", help="write all samples here too")
    only = parser.add_mutually_exclusive_group()
    only.add_argument("--lbd", action="store_true", help="lbd alone")
    only.add_argument("--keepalived", action="store_true", help="keepalived alone, on one cluster")
    options = parser.parse_args()
    if options.trials < 1:
        parser.error("there must be a trial at least")
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    samples = []
    try:
        with tempfile.TemporaryDirectory(prefix="lbd-bench-") as folder:
            if not options.keepalived:
                samples += measure(Lbd, options.trials, Path(folder) / "lbd")
            if options.keepalived:
                samples += measure(Keepalived, options.trials, Path(folder) / "keepalived")
            elif not options.lbd:
                samples += keepalived(options.trials)
    except KeyboardInterrupt:
        say("interrupted")
        return 130
    if options.json is not None:
        options.json.write_text(json.dumps({"samples": [sample.record() for sample in samples]}, indent=1) + "\n")
    print(table(samples))
    return 0


if __name__ == "__main__":
    sys.exit(main())
