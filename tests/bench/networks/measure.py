"""The measurements of networks.sh. Usage: measure.py FOLDER, in a network namespace of its own.

FOLDER has the installed versions `new` and `old`, and their programs in `new-bench` and `old-bench`.
"""

import contextlib
import os
import pathlib
import statistics
import subprocess
import sys
from collections.abc import Iterator

ROUNDS = int(os.environ.get("ROUNDS", "7"))
SCHEDULER_PORT = 8786
LINK_BITS = 100_000_000
WORK = pathlib.Path(sys.argv[1])


def shell(command: str) -> None:
    subprocess.run(command, shell=True, check=True)


@contextlib.contextmanager
def cluster(version: str, worker_address: str) -> Iterator[None]:
    commands = [[f"{version}/bin/penstock-scheduler", "--listen", f"0.0.0.0:{SCHEDULER_PORT}", "--token", "bench"],
                [f"{version}/bin/penstock-worker", "--scheduler", f"{worker_address}:{SCHEDULER_PORT}", "--token", "bench", "--threads", "1",
                 "--app", f"{version}-bench/networks_bench"]]
    processes = [subprocess.Popen(command, cwd=WORK, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for command in commands]
    try:
        yield
    finally:
        for process in reversed(processes):
            process.terminate()
            process.wait()


def per_second(version: str, what: str, size: int, seconds: float, worker_address: str = "127.0.0.1") -> float:
    with cluster(version, worker_address):
        variables = {**os.environ, "PENSTOCK_SCHEDULER": f"127.0.0.1:{SCHEDULER_PORT}", "PENSTOCK_TOKEN": "bench"}
        return float(subprocess.run([WORK / f"{version}-bench/networks_bench", what, str(size), str(seconds)], env=variables,
                                    capture_output=True, check=True).stdout)


def on_loopback() -> None:
    print("| elements per second on loopback | new | old | median of the ratios |\n|---|---:|---:|---:|")
    for size in 0, 64 << 10, 4 << 20:
        new, old = [], []
        for turn in range(ROUNDS):
            for version, rates in [("new", new), ("old", old)][::1 if turn % 2 else -1]:
                rates.append(per_second(version, "echo", size, 1.5))
        ratio = statistics.median(a / b for a, b in zip(new, old, strict=True))
        print(f"| {size:,} bytes | {statistics.median(new):,.0f} | {statistics.median(old):,.0f} | {ratio:.2f} |", flush=True)


def on_a_slow_link() -> None:
    """Only the packets from the client to the scheduler are slow, because the worker uses another address."""
    shell(f"""ip link set lo mtu 1500 &&
        tc qdisc add dev lo root handle 1: prio bands 2 priomap {"1 " * 16} &&
        tc qdisc add dev lo parent 1:1 tbf rate {LINK_BITS}bit burst 32k latency 50ms &&
        tc filter add dev lo parent 1: protocol ip u32 match ip dst 127.0.0.1 match ip dport {SCHEDULER_PORT} 0xffff flowid 1:1""")
    print("\n| share of a link of 100 Mbit/s | median of 3 |\n|---|---:|")
    for name, what, size in ("a broadcast of 100 MB", "broadcast", 100_000_000), ("a stream of 100 kB elements", "send", 100_000):
        rate = statistics.median(per_second("new", what, size, 4, "127.0.0.2") for _ in range(3))
        print(f"| {name} | {rate * size * 8 / LINK_BITS:.2f} |", flush=True)


shell("ip link set lo up")
on_loopback()
on_a_slow_link()
