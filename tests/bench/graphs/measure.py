#!/usr/bin/env python3
"""Measures graphs of dependent tasks in the patterns of Task Bench, with two workers of one thread each.

    measure.py BUILD [costs] [Penstock] [dask] [Ray]

`costs` prints the CPU time, the round trips and the traffic of Penstock. The other words choose the systems for the table of
the shortest task that reaches half of the ideal speed, which Task Bench calls METG. graphs.sh builds and installs everything.
"""

import collections
import contextlib
import functools
import pathlib
import queue
import random
import statistics
import subprocess
import sys
import time

TESTS = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TESTS / "bench"), str(TESTS / "integration")]
import loopback  # noqa: E402
import peers  # noqa: E402
import peers_ray  # noqa: E402
from cluster_test import Cluster  # noqa: E402
from relay import Relay, in_thread  # noqa: E402

WIDTH = 16
ROUND_TRIP = 0.1  # seconds
# Each function returns the columns of the previous row that a task needs.
ROWS = {
    "independent": lambda row, column: [],
    "16 chains": lambda row, column: [column],
    "stencil": lambda row, column: range(max(column - 1, 0), min(column + 2, WIDTH)),
    "FFT": lambda row, column: [column, column ^ 1 << row % 4],
    "random": lambda row, column: random.Random(row * WIDTH + column).sample(range(WIDTH), 3),
    "all to all": lambda row, column: range(WIDTH),
}
PATTERNS = [*ROWS, "tree", "one chain"]


@functools.cache
def graph_of(pattern, tasks):
    """Returns the indexes of the inputs of each task."""
    if pattern == "one chain":
        return [[task - 1] if task else [] for task in range(tasks)]
    if pattern == "tree":
        return [[]] * (tasks // 2) + [[2 * pair, 2 * pair + 1] for pair in range(tasks // 2 - 1)]
    return [[(row - 1) * WIDTH + each for each in ROWS[pattern](row, column)] if row else []
            for row in range(tasks // WIDTH) for column in range(WIDTH)]


def depth_of(graph):
    depths = []
    for inputs in graph:
        depths.append(1 + max((depths[each] for each in inputs), default=0))
    return max(depths)


def step(number, microseconds, *inputs):
    for each in inputs:
        number = (31 * number + each) % 2**64
    end = time.thread_time() + microseconds / 1e6
    while time.thread_time() < end:
        pass
    return number


def checksum(graph, microseconds=0, submit=step, gather=list):
    """Returns the sum of the results that no task uses. By default, it evaluates the graph serially."""
    futures = []
    for task, inputs in enumerate(graph):
        futures.append(submit(task, microseconds, *(futures[each] for each in inputs)))
    used = {each for inputs in graph for each in inputs}
    return sum(gather([future for task, future in enumerate(futures) if task not in used])) % 2**64


class DistantRelay(Relay):
    """Delays all bytes by half a round trip."""

    def __init__(self, target):
        self.round_trip = 0
        self.in_flight = queue.SimpleQueue()
        super().__init__(target)
        in_thread(self.deliver)

    def forward(self, target, data):
        self.in_flight.put((time.monotonic() + self.round_trip / 2, target, data))

    def deliver(self):
        while True:
            due, target, data = self.in_flight.get()
            time.sleep(max(due - time.monotonic(), 0))
            with contextlib.suppress(OSError):
                target.sendall(data)


Run = collections.namedtuple("Run", "seconds cpu", defaults=[0])


def cpu_of(pids):
    threads = [path for pid in pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
    return sum(int(path.read_text().split()[0]) for path in threads) / 1e9


@contextlib.contextmanager
def penstock(build, distant=None):
    """Yields a function that runs a graph. Its `relay` is on the link of the "client" or the "workers", if they are distant."""
    with Cluster(build) as cluster:
        program = cluster.build / "tests/bench/graphs_bench"
        scheduler = cluster.scheduler()
        relay = DistantRelay(cluster.address)
        supervisor = cluster.worker("w", "--workers", peers.WORKERS, app=program, address=distant == "workers" and relay.address)
        cluster.wait_for_workers(peers.WORKERS)
        pids = []
        command = [program, relay.address, "far"] if distant == "client" else [program, cluster.address, "near"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
            def run(graph, microseconds=0, size=16):
                text = " ".join(str(number) for inputs in graph for number in [len(inputs), *inputs])
                before = cpu_of(pids)
                print(size, microseconds, len(graph), text, file=client.stdin, flush=True)
                answer, seconds, cpu = client.stdout.readline().split()
                result = Run(float(seconds), float(cpu) + cpu_of(pids) - before)
                peers.expect(int(answer) == checksum(graph), "the checksum")
                return result

            run.relay = relay
            run(graph_of("stencil", 160))
            pids += [scheduler.pid, *supervisor.children()]  # The first graph has started the processes of the client.
            yield run


def run_in_python(submit, gather, graph, microseconds):
    begin = time.perf_counter()
    answer = checksum(graph, microseconds, submit, gather)
    seconds = time.perf_counter() - begin
    peers.expect(answer == checksum(graph), "the checksum")
    return Run(seconds)


@contextlib.contextmanager
def dask(_):
    with peers.start_cluster() as client, client.cluster:
        yield functools.partial(run_in_python, functools.partial(client.submit, step, pure=False), client.gather)


@contextlib.contextmanager
def ray(_):
    library = peers_ray.start_cluster()
    yield functools.partial(run_in_python, library.remote(step).remote, library.get)
    library.shutdown()


SYSTEMS = {"Penstock": (penstock, 1), "dask": (dask, 512), "Ray": (ray, 64)}  # The number is the first length to try.


def shortest_efficient_task(run, pattern, microseconds):
    """Doubles the length of the tasks until they reach half of the ideal speed, and interpolates between the last two lengths."""
    before = (0, 0)
    while True:
        graph = graph_of(pattern, min(max(2**17 // microseconds, 128), 4096))
        ideal = max(len(graph) / peers.WORKERS, depth_of(graph)) * microseconds / 1e6
        efficiency = ideal / statistics.median(run(graph, microseconds).seconds for _ in range(3))
        if efficiency >= 0.5:
            return before[0] + (microseconds - before[0]) * (0.5 - before[1]) / (efficiency - before[1])
        before = (microseconds, efficiency)
        microseconds *= 2


def trips_for_each_step(run, graph):
    seconds = []
    for round_trip in ROUND_TRIP, 0:
        run.relay.round_trip = round_trip
        seconds.append(statistics.median(run(graph).seconds for _ in range(3)))
    return (seconds[0] - seconds[1]) / ROUND_TRIP / depth_of(graph)


def traffic_for_each_byte(run, graph, size=32768):
    before = sum(run.relay.passed.values())
    run(graph, size=size)
    return (sum(run.relay.passed.values()) - before) / len(graph) / size


def print_table(columns):
    print("\n| pattern | " + " | ".join(columns) + " |\n|---|" + "--:|" * len(columns))
    for row, pattern in enumerate(PATTERNS):
        print(f"| {pattern} | " + " | ".join(cells[row] for cells in columns.values()) + " |", flush=True)


def print_costs(build):
    columns = {}
    with penstock(build) as run:
        graphs = [graph_of(pattern, 8192) for pattern in PATTERNS]
        rounds = [[run(graph).cpu / len(graph) for graph in graphs] for _ in range(9)]
        columns["µs of CPU time for each task"] = [f"{statistics.median(each) * 1e6:.1f}" for each in zip(*rounds, strict=True)]
    graphs = [graph_of(pattern, 30 if pattern == "one chain" else 30 * WIDTH) for pattern in PATTERNS]
    with penstock(build, "client") as run:
        columns["round trips of the client for each step"] = [f"{trips_for_each_step(run, graph):.2f}" for graph in graphs]
        columns["bytes on its link for each byte of a result"] = [f"{traffic_for_each_byte(run, graph):.2f}" for graph in graphs]
    with penstock(build, "workers") as run:
        columns["round trips of the workers for each step"] = [f"{trips_for_each_step(run, graph):.2f}" for graph in graphs]
    print_table(columns)


def main(build, *parts):
    parts = parts or ("costs", *SYSTEMS)
    if "Ray" in parts:
        loopback.enter()
    if "costs" in parts:
        print_costs(build)
    columns = {}
    for name, (start, first_length) in SYSTEMS.items():
        if name in parts:
            with start(build) as run:
                lengths = [shortest_efficient_task(run, pattern, first_length) for pattern in PATTERNS]
            columns[f"{name}, µs"] = [f"{float(f'{length:.2g}'):,g}" for length in lengths]
    if columns:
        print_table(columns)


if __name__ == "__main__":
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= {"costs", *SYSTEMS}:
        sys.exit(__doc__)
    main(*sys.argv[1:])
