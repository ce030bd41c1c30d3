"""The measurements of networks.sh. Usage: measure.py FOLDER, in a network namespace of its own.

FOLDER has the installed versions `new` and `old`, and their programs in `new-bench` and `old-bench`.
"""

import contextlib
import os
import pathlib
import secrets
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator

ROUNDS = int(os.environ.get("ROUNDS", "15"))
LINK_BITS = 100_000_000
WORK = pathlib.Path(sys.argv[1])


def shell(command: str) -> str:
    return subprocess.run(command, shell=True, check=True, stdout=subprocess.PIPE, text=True).stdout


@contextlib.contextmanager
def running(*command: str) -> Iterator[int]:
    with subprocess.Popen(command, cwd=WORK, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield process.pid
        finally:
            process.terminate()


def per_second(version: str, what: str, size: int, seconds: float, host: str = "127.0.0.1", prefix: str = "") -> float:
    """Runs the client with this prefix, on a new cluster with one worker."""
    program = f"{version}-bench/networks_bench"
    with (running(f"{version}/bin/penstock-scheduler", "--address", "0.0.0.0", "--no-dashboard"),
          running(f"{version}/bin/penstock-worker", "--scheduler", "127.0.0.1:8786", "--threads", "1", "--app", program)):
        return float(shell(f"PENSTOCK_SCHEDULER={host}:8786 {prefix} {WORK / program} {what} {size} {seconds}"))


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
    """The client runs in a further namespace, behind the link."""
    with running("unshare", "--net", "sleep", "infinity") as pid:
        while os.readlink(f"/proc/{pid}/ns/net") == os.readlink("/proc/self/ns/net"):
            time.sleep(0.01)
        there = f"nsenter --net --target {pid}"
        shell(f"ip link add name near type veth peer name far netns {pid}")
        for prefix, device, host in ("", "near", "10.0.0.1"), (there, "far", "10.0.0.2"):
            shell(f"{prefix} ip address add {host}/24 dev {device} && {prefix} ip link set {device} up")
            shell(f"{prefix} tc qdisc add dev {device} root tbf rate {LINK_BITS}bit burst 32k latency 50ms")
        print("\n| share of a link of 100 Mbit/s | median of 3 |\n|---|---:|")
        for name, what, size in ("a broadcast of 100 MB", "broadcast", 100_000_000), ("a stream of 100 kB elements", "send", 100_000):
            rate = statistics.median(per_second("new", what, size, 4, "10.0.0.1", there) for _ in range(3))
            print(f"| {name} | {rate * size * 8 / LINK_BITS:.2f} |", flush=True)


os.environ["PENSTOCK_TOKEN"] = secrets.token_hex()
shell("ip link set lo up")
on_loopback()
on_a_slow_link()
