"""The measurements of task_costs.sh. Usage: measure.py FOLDER WORD

FOLDER has the installed versions `new` and `old`, and their programs in `new-bench` and `old-bench`. A CPU time is that of all
processes, and includes their start and their end. The speed of a shared machine changes within seconds, so the two versions
take turns with the parts of each job.
"""

import contextlib
import os
import pathlib
import re
import resource
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "integration"))
from cluster_test import Cluster

ROUNDS = int(os.environ.get("ROUNDS", "9"))
WORK = pathlib.Path(sys.argv[1])
LOCAL = ()
PARTS = 20
WIDTH = 16  # of the stencil
WORKERS = {"one worker with two threads": ("--threads", 2), "two workers": ("--workers", 2, "--threads", 1)}


@contextlib.contextmanager
def cluster_for(version, program, options):
    """Yields the path of the program, a list with the cluster's address, and the worker. A local cluster has neither of the two."""
    path = WORK / f"{version}-bench" / program
    if options == LOCAL:
        yield path, [], None
        return
    with Cluster(WORK) as cluster:
        cluster.scheduler_bin = WORK / version / "bin/penstock-scheduler"
        cluster.scheduler()
        worker = cluster.start("worker", [WORK / version / "bin/penstock-worker", "--scheduler", cluster.address, *options, "--app", path])
        cluster.wait_for_workers(2 if "--workers" in options else 1)
        yield path, [cluster.address], worker
        worker.process.terminate()
        worker.wait()


@contextlib.contextmanager
def client_of(*command):
    """Yields a function that sends a line to the program, and returns its answer."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as client:
        def ask(line):
            print(line, file=client.stdin, flush=True)
            return client.stdout.readline()
        yield ask
    assert client.returncode == 0, command


def cpu_of_children():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def cpu_seconds(program, options, part, *arguments):
    """Returns the measurement of a job that has this line for each of its parts."""
    def measure(versions):
        with contextlib.ExitStack() as first, contextlib.ExitStack() as second:
            clients, seconds = [], []
            for version, processes in zip(versions, (first, second), strict=True):
                path, address, _ = processes.enter_context(cluster_for(version, program, options))
                clients.append(processes.enter_context(client_of(path, *address, *arguments)))
            for ask in PARTS * clients:
                ask(part)
            for processes in first, second:  # A process counts when it has been waited for.
                before = cpu_of_children()
                processes.close()
                seconds.append(cpu_of_children() - before)
        return seconds
    return measure


def one_by_one(measure):
    return lambda versions: [measure(version) for version in versions]


def stencil(rows):
    """Returns the graph as graphs_bench reads it."""
    numbers = [16, 0, rows * WIDTH, *[0] * WIDTH]
    for first in range(0, (rows - 1) * WIDTH, WIDTH):
        for column in range(WIDTH):
            inputs = range(first + max(column - 1, 0), first + min(column + 2, WIDTH))
            numbers += [len(inputs), *inputs]
    return " ".join(map(str, numbers))


def first_result(version):
    """Returns the median of the milliseconds from the first submit() to its result, for several clients of one cluster."""
    times = []
    with cluster_for(version, "trivial_bench", ("--threads", 2)) as (path, address, _):
        for _ in range(5):
            time.sleep(0.3)  # The processes of the last client end meanwhile.
            with client_of(path, *address) as ask:
                times.append(1000 / float(ask("futures 1").split()[1]))
    return statistics.median(times)


def idle_memory(version):
    """Returns the MiB that only the worker's processes use, while a client that has run one task waits."""
    with cluster_for(version, "trivial_bench", ("--threads", 2)) as (path, address, worker), client_of(path, *address) as ask:
        ask("futures 1")
        maps = [pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text() for pid in [worker.pid, *worker.children()]]
    return sum(int(re.search(r"Private_Dirty: *(\d+)", text).group(1)) for text in maps) / 1024


def kmeans(version):
    """Returns the ratio to the serial loop, as the mean for the two types of points."""
    lines = subprocess.check_output([WORK / f"{version}-bench/kmeans_bench", "1", "20", "range"], text=True).splitlines()
    return statistics.mean(float(line.split()[-4]) for line in lines)


def rows():
    for where, options in {"a local cluster": LOCAL, **WORKERS}.items():
        yield f"CPU seconds of 1 million empty futures, {where}", cpu_seconds("trivial_bench", options, f"futures {1_000_000 // PARTS}")
        yield f"CPU seconds of 10 million empty elements, {where}", cpu_seconds("trivial_bench", options, f"elements {10_000_000 // PARTS}")
    for where, options in WORKERS.items():
        yield f"CPU seconds of a stencil of 160,000 tasks, {where}", cpu_seconds("graphs_bench", options, stencil(10_000 // PARTS), "near")
    yield "CPU time of k-means against its serial loop", one_by_one(kmeans)
    yield "milliseconds to a client's first result", one_by_one(first_result)
    yield "MiB of a worker with an idle client", one_by_one(idle_memory)


print("| medians | new | old | ratio | lowest and highest ratio |\n|---|---:|---:|---:|---|")
for name, measure in rows():
    if sys.argv[2] not in name:
        continue
    new, old = [], []
    for turn in range(ROUNDS):
        step = 1 if turn % 2 else -1
        of_new, of_old = measure(["new", "old"][::step])[::step]
        new.append(of_new)
        old.append(of_old)
    ratios = sorted(a / b for a, b in zip(new, old, strict=True))
    print(f"| {name} | {statistics.median(new):.2f} | {statistics.median(old):.2f} | {statistics.median(ratios):.2f} | "
          f"{ratios[0]:.2f} to {ratios[-1]:.2f} |", flush=True)
