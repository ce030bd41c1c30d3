#!/usr/bin/env python3
"""Usage: services.py BUILD SECONDS. Runs examples/alerts.cpp for HTTP and for MQTT. See tests/chaos.sh."""
import collections
import contextlib
import datetime
import http.client
import json
import os
import pathlib
import random
import secrets
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))
from cluster_test import alive, free_port  # noqa: E402

PATIENCE = 90  # seconds
BEGIN = 1_700_000_040  # a whole minute
LIMITS = {"oven": 250, "fridge": 8}
FAULTS = ["program", "worker", "program", "server", "signal", "program"]


def wait_until(what, condition):
    end = time.monotonic() + PATIENCE
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"timed out waiting until {what}")
        time.sleep(0.05)


def descendants(pid):
    found = subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True).stdout.split()
    return [each for child in map(int, found) for each in [child, *descendants(child)]]


def kill(pids):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Postgres:
    def __init__(self, folder):
        self.folder = folder
        self.start()

    def address(self, database):
        return f"host={self.folder} port=5432 user=postgres dbname={database}"

    def start(self):
        """It refuses to start while processes of its last run are left."""
        self.process = None

        def is_ready():
            if self.process is None or self.process.poll() is not None:
                self.process = subprocess.Popen([ROOT / "tests/support/postgres.sh", self.folder, "-F"])
            return subprocess.run(["pg_isready", "-q", "-d", self.address("postgres")]).returncode == 0

        wait_until("PostgreSQL starts", is_ready)

    def kill(self):
        self.process.send_signal(signal.SIGSTOP)
        others = descendants(self.process.pid)
        kill([*others, self.process.pid])
        self.process.wait()
        wait_until("PostgreSQL has ended", lambda: not any(map(alive, others)))

    def stop(self):
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait()

    def ask(self, database, text):
        command = ["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", self.address(database)]
        return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


class Service:
    """One program, its database, and a thread that sends readings to it."""

    def __init__(self, build, folder, server, protocol):
        self.protocol, self.server, self.port = protocol, server, free_port()
        self.folder = folder / protocol
        self.folder.mkdir()
        server.ask("postgres", f"create database {protocol}")
        server.ask(protocol, (ROOT / "examples/alerts.sql").read_text())
        # The first windows end before the devices are read.
        server.ask(protocol, "alter table devices rename to slow; create view devices as select slow.* from slow, pg_sleep(0.5)")
        self.command = [build / "examples/example_alerts", protocol, str(self.port), server.address(protocol)]
        self.helpers = self.start_broker() if protocol == "mqtt" else []
        self.sent, self.is_sending = [], True
        self.start()
        self.sender = threading.Thread(target=self.send_all, daemon=True)
        self.sender.start()

    def start_broker(self):
        settings = self.folder / "mosquitto.conf"
        settings.write_text(f"listener {self.port} 127.0.0.1\nallow_anonymous true\nmax_queued_messages 0\nlog_dest none\n")
        broker = subprocess.Popen(["/usr/sbin/mosquitto", "-c", settings])
        wait_until("mosquitto listens", lambda: listens(self.port))
        to_broker = ["-h", "127.0.0.1", "-p", str(self.port), "-q", "1"]
        subprocess.run(["mosquitto_sub", *to_broker, "-c", "-i", "alerts", "-t", "sensors/#", "-E"], check=True)
        return [subprocess.Popen(["mosquitto_pub", *to_broker, "-t", "sensors/all", "-l"], stdin=subprocess.PIPE), broker]

    def start(self):
        with open(self.folder / "log", "a") as log:
            self.process = subprocess.Popen(self.command, cwd=self.folder, stderr=log)

    def check_runs(self):
        assert self.process.poll() is None, f"the program has exited with {self.process.returncode}"

    def kill(self):
        kill([self.process.pid, *descendants(self.process.pid)])
        self.process.wait()

    def stop(self):
        self.is_sending = False
        self.kill()
        for helper in self.helpers:
            helper.kill()
            helper.wait()

    def send_all(self):
        chance = random.Random(self.protocol)
        while self.is_sending:
            celsius = -300 if len(self.sent) % 97 == 5 else chance.randrange(260)
            self.send(chance.choice([*LIMITS, "lamp"]), BEGIN + len(self.sent), celsius)
            time.sleep(0.002)
        self.send("last", BEGIN + len(self.sent) + 3600, 0)  # ends the windows

    def send(self, device, second, celsius):
        moment = datetime.datetime.fromtimestamp(second, datetime.timezone.utc).isoformat()
        text = json.dumps({"id": len(self.sent), "device": device, "time": moment, "celsius": celsius}).encode()
        if self.protocol == "mqtt":
            self.helpers[0].stdin.write(text + b"\n")
            self.helpers[0].stdin.flush()
        else:
            wait_until("a request is confirmed", lambda: self.post(text))
        self.sent.append((device, second, celsius))

    def post(self, text):
        with contextlib.suppress(OSError, http.client.HTTPException):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)) as connection:
                connection.request("POST", "/", text)
                return connection.getresponse().status == 200
        return False

    def expected_alerts(self):
        highest = collections.defaultdict(lambda: -300)
        for device, second, celsius in self.sent[:-1]:
            highest[device, second - second % 60] = max(highest[device, second - second % 60], celsius)
        return sorted(f"{device}|{start}|{top}|{'kitchen' * (device in LIMITS)}|{'ft'[top > LIMITS.get(device, top)]}"
                      for (device, start), top in highest.items())

    def alerts(self):
        query = "select device, extract(epoch from start)::bigint, highest, site, too_hot from alerts"
        return sorted(self.server.ask(self.protocol, query))

    def check(self):
        self.is_sending = False
        self.sender.join()
        assert self.sent[-1][0] == "last", "the sender has failed"

        def has_all():
            self.check_runs()
            return (self.server.ask(self.protocol, "select 1 from readings where device = 'last'")
                    and len(self.alerts()) >= len(self.expected_alerts()))

        wait_until("all rows have arrived", has_all)
        self.process.terminate()
        assert self.process.wait(PATIENCE) == 0, "the program has failed at its end"
        ids = sorted(map(int, self.server.ask(self.protocol, "select id from readings")))
        bad = [json.loads(line)["element"]["id"] for line in (self.folder / "bad.jsonl").read_text().splitlines()]
        print(f"{self.protocol}: {len(self.sent)} readings confirmed, {len(self.sent) - len({*ids, *bad})} lost, "
              f"{len(ids + bad) - len({*ids, *bad})} duplicated")
        assert ids == [number for number, reading in enumerate(self.sent) if reading[2] > -300], "readings differ"
        assert bad == [number for number, reading in enumerate(self.sent) if reading[2] == -300], "dead letters differ"
        late = (self.folder / "late.jsonl").read_text().splitlines()
        assert not late, f"{len(late)} readings were late: {late[:10]}"
        found, expected = self.alerts(), self.expected_alerts()
        assert found == expected, f"alerts differ: {sorted({*found} - {*expected})} instead of {sorted({*expected} - {*found})}"


def disturb(services, server, seconds, chance):
    counts = collections.Counter()
    end = time.monotonic() + seconds
    while time.monotonic() < end or counts.total() < len(FAULTS):
        fault = FAULTS[counts.total() % len(FAULTS)]
        counts[fault] += 1
        time.sleep(chance.uniform(0.1, 2))
        if fault == "server":
            server.kill()
            time.sleep(chance.uniform(0, 1))
        for service in services:
            service.check_runs()
            if fault == "worker":
                kill([pid for pid in descendants(service.process.pid) if not descendants(pid)][:1])
            elif fault == "signal":
                service.process.terminate()
                service.process.wait(PATIENCE)
                service.start()
            elif fault == "program" or chance.random() < 0.5:
                service.kill()
                service.start()
        if fault == "server":
            server.start()
    print("faults: " + ", ".join(f"{count} {fault}" for fault, count in counts.items()))


def main(build, seconds):
    seed = int(os.environ.get("PENSTOCK_CHAOS_SEED", secrets.randbelow(1_000_000)))
    print(f"killing programs, workers and PostgreSQL, with the seed {seed}", flush=True)
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()))
        server = Postgres(stack.enter_context(tempfile.TemporaryDirectory()))
        stack.callback(server.stop)
        services = []
        for protocol in ("http", "mqtt"):
            services.append(Service(build, folder, server, protocol))
            stack.callback(services[-1].stop)
        try:
            disturb(services, server, seconds, random.Random(seed))
            for service in services:
                service.check()
        except Exception:
            for service in services:
                print(f"--- {service.protocol}\n{(service.folder / 'log').read_text()[-3000:]}")
            raise


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(pathlib.Path(sys.argv[1]).resolve(), int(sys.argv[2]))
