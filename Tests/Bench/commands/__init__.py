"""What the make targets for benchmarks run: `cd Tests && sudo python3 -m Bench.commands.failover --help`."""
