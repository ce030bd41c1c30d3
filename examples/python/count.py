"""Counts primes in two worker processes. Run it with the folder of the built module in PYTHONPATH."""

import sys

import primes  # type: ignore[import]

cluster = primes.Cluster(workers=2)
print("dashboard:", cluster.dashboard, file=sys.stderr)
print(cluster.count_primes([(n * 1_000_000, (n + 1) * 1_000_000) for n in range(4)]))
