#!/usr/bin/env python3
"""Usage: chaos.py BUILD SECONDS [FAULT...]. See tests/chaos.sh."""
import contextlib
import json
import os
import pathlib
import random
import resource
import secrets
import shutil
import signal
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
from cluster_test import Cluster, alive, free_port  # noqa: E402
from relay import Relay  # noqa: E402
from restarts import BLOCKS, NODES, Restarts  # noqa: E402

SILENCE = 2  # seconds; the scheduler's --silence
WORKERS = int(os.environ.get("PENSTOCK_CHAOS_WORKERS", 3))
OWN_NAMESPACES = "PENSTOCK_OWN_NAMESPACES" in os.environ  # of the network and of mounts
ALL_FAULTS = ["worker", "scheduler", "descriptors", "freeze", "tasks", "relay"] + ["partition", "disk"] * OWN_NAMESPACES
PROGRAM_FAULTS = ["program", "power"]
PERSISTED = "tests/chaos/chaos_persisted"


class Network:
    """A second network namespace for the scheduler, with a cable to this one."""

    HERE, THERE = "10.77.0.1", "10.77.0.2"

    def __init__(self, cluster):
        owner = cluster.start("namespace", ["unshare", "--net", "sh", "-c", "echo ready >&2; exec sleep infinity"])
        owner.wait_for_log("ready")
        self.enter = ["nsenter", "--net", "--target", str(owner.pid)]
        subprocess.run(f"ip link add cable type veth peer name cable netns {owner.pid}".split(), check=True)
        for command in ("link set lo up", "address add {own}/24 dev cable", "link set cable up"):
            self.at_both_ends(command)

    def at_both_ends(self, command):
        for prefix, own, other in (([], self.HERE, self.THERE), (self.enter, self.THERE, self.HERE)):
            subprocess.run([*prefix, "ip", *command.format(own=own, other=other).split()], check=True)

    def cut(self):
        """Sends all packets to a hardware address that nobody has. So they vanish, and the sender gets no error."""
        self.at_both_ends("neighbour replace {other} lladdr 02:00:00:00:00:99 dev cable")

    def heal(self):
        self.at_both_ends("neighbour delete {other} dev cable")


@contextlib.contextmanager
def small_disk(folder):
    """Gives the folder a file system of its own, if this is allowed."""
    if OWN_NAMESPACES:
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", folder], check=True)
    yield
    if OWN_NAMESPACES:
        subprocess.run(["umount", "--lazy", folder], check=True)


def if_alive(action, *arguments):
    """Calls a function that changes a process. Returns None if the process has died."""
    with contextlib.suppress(ProcessLookupError, FileNotFoundError, PermissionError):
        return action(*arguments)


def children(process):
    """Returns the children of a process. A search of all processes would delay the faults on a busy machine."""
    lists = list(pathlib.Path(f"/proc/{process.pid}/task").glob("*/children"))
    if not lists:  # the kernel does not have these files
        return process.children()
    found = [int(pid) for each in lists for pid in (if_alive(each.read_text) or "").split()]
    # A process with clang's sanitizers would hang if their helper were killed or frozen.
    return [pid for pid in found if if_alive(pathlib.Path(f"/proc/{pid}/comm").read_text) != "llvm-symbolizer\n"]


class Faults:
    """Injects faults into a cluster of real processes, at their own times."""

    def __init__(self, cluster, port, kinds):
        self.cluster, self.port = cluster, port
        self.random = random.Random(1)
        self.folder = pathlib.Path(cluster.folder.name)
        self.environment = {"TMPDIR": str(self.folder)}
        if "tasks" in kinds:
            self.misbehaved = self.folder / "misbehaved"
            self.misbehaved.mkdir()
            self.environment["PENSTOCK_CHAOS_TASKS"] = str(self.misbehaved)
        self.counts = {"workers killed": 0, "schedulers killed": 0, "processes frozen": 0,
                       "processes without descriptors": 0, "network partitions": 0, "full disks": 0, "cuts of a slow relay": 0}
        self.repairs = []  # (when, function, arguments...)
        self.network = Network(cluster) if "partition" in kinds else None
        self.scheduler = self.start_scheduler()
        # The client and the first worker connect through it.
        self.relay = Relay(cluster.address) if "relay" in kinds else None
        self.workers = [cluster.worker(f"worker-{n}", "--memory-limit", "400MiB", env=self.environment,
                                       address=self.relay.address if self.relay and n == 1 else None)
                        for n in range(1, WORKERS + 1)]
        cluster.wait_for_workers(WORKERS)

    def start_scheduler(self):
        self.empty_disk()  # this test reads the scheduler's address from its log
        there = {"PENSTOCK_ADDRESS": Network.THERE, "PENSTOCK_DASHBOARD_ADDRESS": Network.THERE}
        place = {"prefix": self.network.enter, "env": there} if self.network else {}
        # Tasks do not cause these deaths, so no task may fail because of them.
        return self.cluster.scheduler("--silence", SILENCE, "--heartbeat", 0.5, "--max-lost-workers", 1000,
                                      port=self.port, **place)

    def processes(self):
        return [pid for worker in self.workers for pid in children(worker) if alive(pid)]

    def kill_worker(self):
        if pids := self.processes():
            if_alive(os.kill, self.random.choice(pids), signal.SIGKILL)
            self.counts["workers killed"] += 1

    def kill_scheduler(self):
        self.scheduler.kill()
        self.scheduler.process.wait()
        self.scheduler = self.start_scheduler()
        self.counts["schedulers killed"] += 1

    def freeze(self):
        if pids := self.processes():
            pid = self.random.choice(pids)
            if_alive(os.kill, pid, signal.SIGSTOP)
            self.repair_after(2 * SILENCE, if_alive, os.kill, pid, signal.SIGCONT)
            self.counts["processes frozen"] += 1

    def take_descriptors(self):
        """A process cannot open files or accept connections."""
        pid = self.random.choice(self.processes() + [self.scheduler.process.pid])
        used = if_alive(os.listdir, f"/proc/{pid}/fd")
        if not used:
            return
        unused = next(number for number in range(len(used) + 1) if str(number) not in used)
        before = resource.getrlimit(resource.RLIMIT_NOFILE)
        if_alive(resource.prlimit, pid, resource.RLIMIT_NOFILE, (unused, before[1]))
        self.repair_after(SILENCE, if_alive, resource.prlimit, pid, resource.RLIMIT_NOFILE, before)
        self.counts["processes without descriptors"] += 1

    def cut_network(self):
        self.network.cut()
        self.repair_after(2 * SILENCE, self.network.heal)
        self.counts["network partitions"] += 1

    def disturb_relay(self):
        """The relay is slow for a while, and ends its connections in the middle of that."""
        self.set_rate(self.random.choice([100_000, 2_000_000]))
        self.repair_after(SILENCE / 2, self.relay.cut)
        self.repair_after(SILENCE, self.set_rate, 0)
        self.counts["cuts of a slow relay"] += 1

    def set_rate(self, bytes_per_second):
        self.relay.up = self.relay.down = bytes_per_second

    def fill_disk(self):
        """Nobody can write a log or a temporary file."""
        with open(self.folder / "filler", "wb", buffering=0) as filler, contextlib.suppress(OSError):
            while filler.write(bytes(1 << 16)):
                pass
        self.repair_after(SILENCE, self.empty_disk)
        self.counts["full disks"] += 1

    def empty_disk(self):
        (self.folder / "filler").unlink(missing_ok=True)

    def repair_after(self, seconds, *call):
        self.repairs.append((time.monotonic() + seconds, *call))

    def repair(self, everything=False):
        for item in list(self.repairs):
            if everything or item[0] <= time.monotonic():
                self.repairs.remove(item)
                item[1](*item[2:])


def keep_logs(cluster):
    if folder := os.environ.get("PENSTOCK_CHAOS_LOGS"):
        os.makedirs(folder, exist_ok=True)
        for log in pathlib.Path(cluster.folder.name).glob("*.log"):
            shutil.copy(log, folder)


def disturb_streams(build, seconds, kinds):
    with Cluster(build) as cluster, small_disk(cluster.folder.name):
        cluster.login = {"Authorization": "Bearer " + os.environ["PENSTOCK_TOKEN"]}
        cluster.demo_bin = cluster.build / "tests/chaos/chaos_pipelines"
        faults = Faults(cluster, free_port(), kinds)
        client = cluster.start("client", [cluster.demo_bin, faults.relay.address if faults.relay else cluster.address, seconds])
        start = time.monotonic()
        plan = {"worker": [0.4, faults.kill_worker, start + 1], "scheduler": [4, faults.kill_scheduler, start + 3],
                "freeze": [7, faults.freeze, start + 5], "descriptors": [5, faults.take_descriptors, start + 2],
                "disk": [6, faults.fill_disk, start + 4], "partition": [15, faults.cut_network, start + 8],
                "relay": [5, faults.disturb_relay, start + 0.5]}
        plan = [plan[kind] for kind in kinds if kind in plan]
        while time.monotonic() < start + seconds and client.process.poll() is None:
            for fault in plan:
                if fault[2] <= time.monotonic():
                    fault[1]()
                    fault[2] = max(fault[2] + fault[0], time.monotonic())
            faults.repair()
            time.sleep(0.01)
        faults.repair(everything=True)
        status = client.wait(120)
        if "tasks" in kinds:
            faults.counts["misbehaving tasks"] = len(list(faults.misbehaved.iterdir()))
        print(", ".join(f"{count} {what}" for what, count in faults.counts.items()))
        keep_logs(cluster)
        if not client.out():
            sys.exit(client.log()[-3000:])
        result = json.loads(client.out())
        print("{elements} elements, {lost} lost, {duplicated} duplicated, {wrong} wrong; an emit() waited for at most "
              "{longest_emit_ms} ms, in the stream {slowest}".format(**{"slowest": "?", **result}))
        return status


def kill_the_program(build, seconds, kinds):
    seed = int(os.environ.get("PENSTOCK_CHAOS_SEED", secrets.randbelow(1_000_000)))
    print(f"killing a program with persist(), with the seed {seed}", flush=True)
    with Cluster(build) as cluster:
        cluster.demo_bin = cluster.build / PERSISTED
        try:
            faults = Faults(cluster, free_port(), [])
            restarts = Restarts(faults, seed, NODES)
            for kind in kinds:
                restarts.test(kind, seconds / len(kinds))
            if "program" in kinds:
                print("with blocks, ", end="")
                Restarts(faults, seed, BLOCKS).test("program", seconds / len(kinds))
            print("meanwhile: " + ", ".join(f"{count} {what}" for what, count in faults.counts.items() if count))
        finally:
            keep_logs(cluster)


def main(build, seconds, kinds):
    possible = ALL_FAULTS
    if pathlib.Path(build, PERSISTED).exists():
        possible = ALL_FAULTS + PROGRAM_FAULTS
    elif os.environ.get("PENSTOCK_REQUIRE_TOOLS") or os.environ.get("CI"):
        sys.exit(f"{PERSISTED} is not built. It needs SQLite")
    else:
        print(f"{PERSISTED} is not built: runs without killing the program", file=sys.stderr)
    kinds = kinds or possible
    if impossible := set(kinds) - set(possible):
        sys.exit(f"cannot inject {', '.join(impossible)}. The possible faults are: {', '.join(possible)}")
    if OWN_NAMESPACES:
        subprocess.run("ip link set lo up".split(), check=True)
    os.environ["PENSTOCK_TOKEN"] = secrets.token_hex(16)
    of_cluster = [kind for kind in kinds if kind in ALL_FAULTS]
    of_program = [kind for kind in kinds if kind in PROGRAM_FAULTS]
    status = disturb_streams(build, seconds, of_cluster) if of_cluster else 0
    if of_program:
        kill_the_program(build, seconds / 4 if of_cluster else seconds, of_program)
    return status


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(sys.argv[1], int(sys.argv[2]), sys.argv[3:]))
