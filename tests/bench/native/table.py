"""Runs the systems in turns and prints medians. ../native.sh calls it: table.py PREFIX BUILD SECTIONS"""
import contextlib
import itertools
import math
import os
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict

PREFIX, BUILD, SECTIONS = sys.argv[1:4]
ROUNDS = int(os.environ.get("ROUNDS") or 3)
PROGRAMS = {"pen-proc": "penstock", "pen-thread": "penstock", "pen-cluster": "penstock", "pen-tls": "penstock",
            "tbb": "tbb", "mpi-shm": "mpi", "mpi-tcp": "mpi", "zmq": "zmq", "loop": "loop", "pen-local": "penstock",
            "grpc-relay": "grpc"}
SYSTEMS = (os.environ.get("SYSTEMS") or ",".join(PROGRAMS)).split(",")
if unknown := [s for s in SYSTEMS if s not in PROGRAMS]:
    sys.exit(f"SYSTEMS has the unknown name '{unknown[0]}'; choose from {', '.join(PROGRAMS)}")
COLUMNS = [s for s in SYSTEMS if s not in ("pen-local", "grpc-relay")]
WITH_RELAY = [s for s in SYSTEMS if s != "pen-local"]
SHAPE_COLUMNS = [s for s in SYSTEMS if s in ("pen-proc", "pen-cluster")]
MARKDOWN_COLUMNS = {"pen-proc": "`Client::local()`", "pen-cluster": "separate cluster", "pen-tls": "with TLS",
                    "zmq": "ZeroMQ", "mpi-shm": "MPI, shared memory", "tbb": "oneTBB", "grpc-relay": "gRPC relay"}
GRAINS = [0, 1, 10, 100, 1000]
SIZES = [1, 16, 64, 256, 4096]
CASES = {
    "a": {**{f"{us}us": f"us={us},seconds=0.25" for us in GRAINS},
          **{f"{us}us-batched": f"us={us},batch=1,seconds=0.15" for us in GRAINS[:2]}},
    "b": {"round-trip": "single=1,seconds=0.2", "1000/s": "rate=1000,seconds=0.4", "50000/s": "rate=50000,seconds=0.2"},
    "c": {f"{kib}KiB": f"bytes={kib * 1024},seconds=0.3" for kib in SIZES},
    "d": {"skewed": "us=100,skew=1,seconds=0.4", "slow-worker": "us=100,slow=1,seconds=0.6"},
    "f": {"idle": "idle=1,seconds=1"},
}
RELAY_CASES = {"round-trip", *CASES["c"], *(f"{us}us" for us in GRAINS)}
# The link that is delayed, and the delay of each direction in milliseconds.
LINKS = [(link, ms) for link in ("client", "worker") for ms in (1, 20)]
LINK_CASES = {"100us": "us=100,seconds=1", "0us": "us=0,seconds=0.4", "round-trip": "single=1,seconds=0.15"}
# The cases of shapes.cpp, and their labels.
SHAPES = {"string": "map of a 40-byte string", "branches": "map, then two branches",
          "flatten": "flatten of 8, then map: items/s", "accumulate": "accumulate",
          "keyed-accumulate": "keyed_accumulate, 100 keys", "key-order": "scatter_by, Order::kKey",
          "completion-order": "Order::kCompletion", "tokens": "elements with tokens"}
MEMORY_CASES = {"small-inputs": "inputs=1", "small-results": "inputs=0",
                "1KiB-inputs": "bytes=1024,inputs=1", "1KiB-results": "bytes=1024,inputs=0"}
STEPS = subprocess.check_output([f"{BUILD}/with_loop"], text=True).strip()
results = defaultdict(list)
failures = []


@contextlib.contextmanager
def background(*command, **options):
    process = subprocess.Popen(command, text=True, **options)
    try:
        yield process
    finally:
        process.terminate()
        try:
            process.wait(10)
        except subprocess.TimeoutExpired:
            process.kill()


def start_cluster(stack, program, link=None, ms=0):
    """Starts a scheduler and two workers, and returns the address for the client."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        port = str(free.getsockname()[1])
    scheduler = stack.enter_context(background(f"{PREFIX}/bin/penstock-scheduler", "--port", port, "--dashboard-port", "0",
                                               "--log-level", "error", stdout=subprocess.DEVNULL))
    for _ in range(500):
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", int(port))) == 0:
                break
        time.sleep(0.01)
    while "PENSTOCK_ACCESS" in os.environ and not os.path.exists(os.environ["PENSTOCK_ACCESS"] + "/scheduler.json"):
        if scheduler.poll() is not None:
            sys.exit("the scheduler has not created its access folder")
        time.sleep(0.01)
    ports = {"client": port, "worker": port}
    if link:
        relay = stack.enter_context(background(f"{BUILD}/relay", port, str(ms), stdout=subprocess.PIPE))
        ports[link] = relay.stdout.readline().strip()
    stack.enter_context(background(f"{PREFIX}/bin/penstock-worker", "--scheduler", f"127.0.0.1:{ports['worker']}",
                                   "--app", program, "--workers", "2", "--threads", "1",
                                   "--log-level", "error", stdout=subprocess.DEVNULL))
    return f"127.0.0.1:{ports['client']}"


def run(system, cases, column=None, link=(None, 0), program=None):
    with contextlib.ExitStack() as stack:
        command = [f"{BUILD}/{program or 'with_' + PROGRAMS[system]}"]
        if system == "pen-tls":
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            os.environ["PENSTOCK_ACCESS"] = folder + "/access"  # for the scheduler, the workers and the client
            stack.callback(os.environ.pop, "PENSTOCK_ACCESS")
        if system in ("pen-cluster", "pen-tls"):
            command.append(start_cluster(stack, command[0], *link))
        elif system.startswith("pen-"):
            command.append({"pen-proc": "processes", "pen-thread": "threads", "pen-local": "local"}[system])
        elif system.startswith("mpi-"):
            # With fewer cores than ranks, a rank that waits must yield its core.
            command = ["env", f"LD_PRELOAD={BUILD}/libloopback.so", "mpirun", "--allow-run-as-root", "--oversubscribe",
                       "--bind-to", "none", "-n", "3", "--mca", "btl_tcp_port_min_v4", "26100",
                       "--mca", "mpi_yield_when_idle", str(int(len(os.sched_getaffinity(0)) < 3)),
                       "--mca", "pml", "ob1", "--mca", "btl", "self,tcp" if system == "mpi-tcp" else "self,vader",
                       "--mca", "btl_tcp_if_include", "lo", "--mca", "oob_tcp_if_include", "lo", *command]
        command += [f"name={name},steps={STEPS},{case}" for name, case in cases.items()]
        process = stack.enter_context(background(*command, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                                 env={**os.environ, "BENCH_ROOT": str(os.getpid())}))
        try:
            output, errors = process.communicate(timeout=60)
        except subprocess.TimeoutExpired:
            output, errors = "", "no end after 60 s"
        if process.returncode != 0:
            failures.append(f"{column or system}: {errors[-400:]}")
    for name, metric, value in (line.split() for line in output.splitlines()):
        results[column or system, name, metric].append(float(value))


def median(*key):
    return statistics.median(results[key]) if results[key] else None


def text(value):
    if value is None:
        return "-"
    for size, unit in ((1e6, "M"), (1e3, "k")):
        if value >= size * 0.9995:
            return f"{value / size:.3g}{unit}"
    return f"{value:.3g}" if value >= 0.1 else f"{value:.3f}"


def row(label, value_of, best=None, columns=COLUMNS):
    """With `best`, adds how many times pen-proc is worse than the best peer that uses processes."""
    values = {column: value_of(column) for column in columns}
    peers = [values[s] for s in ("mpi-shm", "mpi-tcp", "zmq") if values.get(s)]
    ratio = ""
    if best and peers and values.get("pen-proc"):
        ratio = f"{(best(peers) / values['pen-proc']) ** (1 if best is max else -1):.2f}"
    print(f"{label:<34}" + "".join(f"{text(value):>12}" for value in values.values()) + f"{ratio:>9}")


def metric_row(label, name, metric, best=None, scale=1, columns=COLUMNS):
    row(label, lambda s: (value := median(s, name, metric)) and value * scale, best, columns)


def heading(title, columns=COLUMNS):
    behind = f"{'behind':>9}" if columns is COLUMNS or columns is WITH_RELAY else ""
    print(f"\n{title:<34}" + "".join(f"{c:>12}" for c in columns) + behind)


def efficiency(system, name, serial=None, speed=2):
    rate, alone = median(system, name, "rate"), median("loop", serial or name, "rate")
    return 100 * rate / alone / speed if rate and alone and system != "loop" else None


def metg(system):
    """The task time at which the efficiency passes 50 %. Interpolates the time per element on logarithmic axes."""
    points = [(median("loop", f"{us}us", "rate"), efficiency(system, f"{us}us")) for us in GRAINS]
    if not all(rate and percent for rate, percent in points):
        return None
    for (rate0, low), (rate1, high) in reversed(list(itertools.pairwise(points))):
        if low < 50 <= high:
            if rate0 == points[0][0]:  # no work: the time per element is the overhead, and grows linearly from there
                cost0, cost1 = 100 / low / rate0 - 2 / rate0, 100 / high / rate1 - 2 / rate1
                return 1e6 * (1 / rate0 + (1 / rate1 - 1 / rate0) * cost0 / (cost0 - cost1))
            share = math.log((100 - low) / low) / math.log((100 - low) / low * high / max(100 - high, 1))
            return 1e6 / rate0 * (rate0 / rate1) ** share
    return None


def print_table():
    print(f"2 workers, medians of {ROUNDS}. behind: how many times pen-proc is worse than the best of mpi and zmq.")
    print("CPU time and context switches are those of all processes. MPI polls, so its CPU time includes waiting.")
    if "a" in SECTIONS:
        heading("(a) ordered stream", WITH_RELAY)
        for name in CASES["a"]:
            metric_row(f"{name}: elements/s", name, "rate", max, columns=WITH_RELAY)
        heading("(a) its efficiency and cost")
        for name in ("1us", "1us-batched", "10us", "100us", "1000us"):
            row(f"{name}: efficiency, %", lambda s, name=name: efficiency(s, name, name.split("-")[0]), max)
        row("task time at 50 %, us", metg, min)
        row("METG(50 %) = twice that, us", lambda s: (us := metg(s)) and 2 * us, min)
        for name in ("0us", "0us-batched", "1us", "10us", "100us"):
            metric_row(f"{name}: CPU us/element", name, "cpu", min)
        metric_row("0us: of that in the client", "0us", "own")
        for name in ("0us", "10us", "100us"):
            metric_row(f"{name}: switches/1000 elements", name, "switches", scale=1000)
    if "b" in SECTIONS:
        heading("(b) latency, no work", WITH_RELAY)
        for name in CASES["b"]:
            for metric, unit in (("p50", "us"), ("p99", "us"), ("cpu", "us/element"), ("switches", "per element")):
                metric_row(f"{name}: {metric}, {unit}", name, metric, None if metric == "switches" else min,
                           columns=WITH_RELAY)
    if "c" in SECTIONS:
        heading("(c) large elements, both ways", WITH_RELAY)
        for kib in SIZES:
            metric_row(f"{kib} KiB: MiB/s", f"{kib}KiB", "rate", max, kib / 1024, WITH_RELAY)
        for kib in SIZES:
            metric_row(f"{kib} KiB: CPU us/element", f"{kib}KiB", "cpu", min, columns=WITH_RELAY)
    if "d" in SECTIONS:
        heading("(d) uneven, tasks of 100 us")
        row("1 % take 10 ms: % of ideal", lambda s: efficiency(s, "skewed"), max)
        row("one worker 10x slower: % of ideal", lambda s: efficiency(s, "slow-worker", speed=1.1), max)
    if "e" in SECTIONS:
        columns = [f"{link} {ms}ms" for link, ms in LINKS]
        heading("(e) pen-cluster, delay each way", columns)
        metric_row("100us: elements/s (ideal 20k)", "100us", "rate", columns=columns)
        metric_row("0us: elements/s", "0us", "rate", columns=columns)
        metric_row("round trip: p50, us", "round-trip", "p50", columns=columns)
    if "f" in SECTIONS:
        heading("(f) idle, start-up")
        metric_row("idle: % of a core", "idle", "cpu", scale=1e-4)
        metric_row("idle: context switches/s", "idle", "switches")
        metric_row("start until first result, ms", "start", "ms")
    if "l" in SECTIONS:
        columns = [s for s in ("pen-local", "loop") if s in SYSTEMS]
        heading("(l) local map, filter, sink", columns)
        metric_row("elements/s", "local", "rate", columns=columns)
        metric_row("CPU ns/element", "local", "cpu", scale=1000, columns=columns)
    if "s" in SECTIONS:
        heading("(s) shapes, no work: elements/s", SHAPE_COLUMNS)
        for name, label in SHAPES.items():
            metric_row(label, name, "rate", columns=SHAPE_COLUMNS)
    if "m" in SECTIONS:
        heading("(m) client's bytes/element", ["pen-cluster"])
        for name in MEMORY_CASES:
            metric_row(f"{name} wait", name, "bytes", columns=["pen-cluster"])


def rounded(value):
    """Returns three significant digits, with commas between thousands."""
    value = float(f"{value:.3g}")
    return f"{value:,.0f}" if value >= 100 else f"{value:g}"


def markdown_rows():
    """Yields the label and the cells of each row of the sections that were measured."""
    def cells(name, metric, scale=1, unit=""):
        values = (median(s, name, metric) for s in MARKDOWN_COLUMNS)
        return ["-" if value is None else rounded(value * scale) + unit for value in values]

    if "a" in SECTIONS:
        yield "empty tasks, elements/s", cells("0us", "rate")
        yield "tasks of 1 µs, elements/s", cells("1us", "rate")
        for name, label in (("10us", "10 µs"), ("100us", "100 µs"), ("1000us", "1 ms")):
            percents = (efficiency(s, name) for s in MARKDOWN_COLUMNS)
            yield f"tasks of {label}, efficiency", ["-" if p is None else f"{p:.0f} %" for p in percents]
    if "b" in SECTIONS:
        yield "round trip, median", cells("round-trip", "p50", unit=" µs")
        yield "latency at 50,000 elements/s, median", cells("50000/s", "p50", unit=" µs")
    if "c" in SECTIONS:
        for kib in SIZES:
            size = f"{kib // 1024} MiB" if kib >= 1024 else f"{kib} KiB"
            yield f"elements of {size}, MiB/s", cells(f"{kib}KiB", "rate", kib / 1024)


def print_markdown():
    if rows := list(markdown_rows()):
        print("\n| ordered stream | " + " | ".join(MARKDOWN_COLUMNS.values()) + " |")
        print("|---" + "|---:" * len(MARKDOWN_COLUMNS) + "|")
        for label, cells in rows:
            print(f"| {label} | " + " | ".join(cells) + " |")


signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # ends the programs too
for turn in range(ROUNDS):
    for system in SYSTEMS[turn:] + SYSTEMS[:turn]:
        # Idle use comes first. After large elements, it would include the release of their memory.
        sections = sorted(SECTIONS, key=lambda section: section != "f")
        cases = {name: case for section in sections for name, case in CASES.get(section, {}).items()}
        if system == "loop":  # the reference: it is never slow and has no latency
            cases = {name: case.replace("slow=1,", "") for name, case in cases.items()
                     if name not in CASES["b"] and name != "idle" and "batch" not in case}
        if system == "pen-local":
            cases = {}
        if system == "grpc-relay":
            cases = {name: case for name, case in cases.items() if name in RELAY_CASES}
        if "l" in SECTIONS and system in ("pen-local", "loop"):
            cases["local"] = "us=0,seconds=0.2"
        if cases:
            run(system, cases)
    if "e" in SECTIONS:
        for link, ms in LINKS:
            run("pen-cluster", LINK_CASES, f"{link} {ms}ms", (link, ms))
    if "s" in SECTIONS:
        for system in SHAPE_COLUMNS:
            run(system, dict.fromkeys(SHAPES, "us=0,seconds=0.25"), program="shapes")
    if "m" in SECTIONS:
        for name, case in MEMORY_CASES.items():
            run("pen-cluster", {name: case}, program="memory")
print_table()
print_markdown()
for failure in failures:
    print("FAILED", failure, file=sys.stderr)
sys.exit(1 if failures else 0)
