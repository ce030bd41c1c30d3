"""The parts that the tests of all engines share: a private network, a scheduler with a token, and a checked stream."""
import os
import pathlib
import re
import signal
import subprocess
import sys
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
from cluster_test import DEADLINE, SOURCE, Cluster, alive, cases_of, wait_until  # noqa: E402, F401

TOKEN = "a secret with 'quotes', \"more\", 100% $HOME and \udce4"
BRIDGE = "10.99.0.1"


def skip(why):
    print(f"skipped: {why}")
    sys.exit(77)


def run(command, **options):
    """Runs a shell command, and returns its output."""
    ended = subprocess.run(command, shell=True, text=True, capture_output=True, timeout=300, **options)
    assert ended.returncode == 0, f"{command}\n{ended.stdout}{ended.stderr}"
    return ended.stdout.strip()


def enter_namespaces():
    """Runs this script again with a private network and /run. All processes that it starts end with it."""
    if os.environ.get("PENSTOCK_OWN_NAMESPACES"):
        os.environ["PATH"] += ":/usr/sbin"
        # A bridge without its own hardware address takes the lowest one of its ports, and the other machines then use a stale one.
        run(f"mount -t tmpfs tmpfs /run && ip link set lo up && ip link add bridge0 address 02:00:0a:63:00:01 type bridge && "
            f"ip address add {BRIDGE}/24 dev bridge0 && ip link set bridge0 up")
        return
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"] + ["--map-root-user"] * (os.getuid() != 0)
    if subprocess.run([*unshare, "true"], check=False).returncode != 0:
        skip("cannot create namespaces")
    # The shell is process 1, and reaps orphans.
    os.execvp("env", ["env", "PENSTOCK_OWN_NAMESPACES=1", *unshare, "bash", "-c", '"$@"; exit', "bash",
                      sys.executable, *sys.argv])


class EngineCluster(Cluster):
    def __init__(self, build):
        super().__init__(build)
        self.path = pathlib.Path(self.folder.name)
        self.app = self.build / "tests/engines/checked_stream"
        self.env = {"PENSTOCK_TOKEN": TOKEN,
                    "PATH": f"{self.worker_bin.parent}:{self.scheduler_bin.parent}:{os.environ['PATH']}"}

    def __exit__(self, kind, *rest):
        for process in self.started if kind not in (None, SystemExit) else []:
            print(f"---- {process.name}\n{process.out()[-2000:]}{process.log()[-4000:]}")
        super().__exit__(kind, *rest)

    def open_scheduler(self, *options, address="0.0.0.0", port=0):
        """A task fails if it is blamed for a single lost worker, unless the options say otherwise."""
        process = self.scheduler("--address", address, *options, port=port,
                                 env={**self.env, "PENSTOCK_MAX_LOST_WORKERS": "1"})
        self.env["PENSTOCK_SCHEDULER"] = "127.0.0.1:" + self.address.split(":")[1]
        return process

    def launcher(self, workers, prefix, *options):
        return self.start("launcher", [self.worker_bin, "--app", self.app, "--threads", 1, "--workers", workers,
                                       *(["--through", prefix] if prefix else []), *options], self.env)

    def stream(self, milliseconds=20, elements=1_000_000, *more):
        return self.start("stream", [self.app, milliseconds, elements, *more], self.env)

    def metric(self, name):
        with urllib.request.urlopen(self.dashboard + "/metrics", timeout=DEADLINE) as answer:
            return float(re.search(rf"^penstock_{re.escape(name)} (\S+)$", answer.read().decode(), re.M).group(1))

    def wait_for_metric(self, name, value):
        wait_until(lambda: self.metric(name) == value, f"penstock_{name} to be {value}")

    def app_processes(self):
        return subprocess.run(["pgrep", "-f", str(self.app)], capture_output=True, check=False).stdout.split()


def wait_for_machines(stream, count, seconds=60):
    stream.wait_for_log(rf"(?s)(ran on .*?){{{count}}}", seconds)


def count_workers(log, event):
    """Counts this event in a scheduler's log, but not for the own processes of clients, whose names have a plus sign."""
    return len(re.findall(rf"worker '[^'+]+' {event}", log))


def stop(*processes):
    """Stops one process after the other. A stream succeeds only if all of its results were right."""
    for process in processes:
        process.kill(signal.SIGTERM)
        assert process.wait() == 0, process.name
        print(process.out(), end="")


def main(names, namespaces=True):
    """Usage: SCRIPT BUILD CASE"""
    if namespaces:
        enter_namespaces()
    with EngineCluster(sys.argv[1]) as cluster:
        cases_of(names)[sys.argv[2]](cluster)
