#!/usr/bin/env python3
"""Tests the request server in examples/quotes. quotes_test.py --build DIR CASE runs a case."""

import concurrent.futures
import pathlib
import shutil
import signal
import socket
import subprocess
import threading

import cluster_test
from cluster_test import Cluster, Process, wait_until


class Installation:
    """A folder with one version of the library. The program is the same in all of them."""

    def __init__(self, cluster: Cluster, name: str, cents: int) -> None:
        self.cluster = cluster
        self.program = cluster.build / "examples/quotes/example_quotes"
        self.folder = pathlib.Path(cluster.folder.name) / name
        self.folder.mkdir()
        self.env = {"LD_LIBRARY_PATH": str(self.folder)}
        self.install(cents)

    def install(self, cents: int) -> None:
        built = "examples/quotes/libexample_pricing.so" if cents == 490 else f"tests/integration/libpricing_{cents}.so"
        shutil.copy(self.cluster.build / built, self.folder / "next")
        (self.folder / "next").replace(self.folder / "libexample_pricing.so")

    def worker(self, name: str) -> Process:
        worker = self.cluster.worker(name, app=self.program, env=self.env)
        worker.wait_for_log("connected to the scheduler")
        return worker


class Server:
    def __init__(self, installation: Installation) -> None:
        cluster = installation.cluster
        self.process = cluster.start("server", [installation.program, cluster.address, 0], installation.env)
        self.port = int(self.process.wait_for_log(r"listening on port (\d+)").group(1))

    def send(self, parcels: int, deadline_ms: int) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), timeout=cluster_test.DEADLINE)
        connection.sendall(f"{parcels} {deadline_ms}\n".encode())
        return connection

    def ask(self, parcels: int = 1, deadline_ms: int = 60_000) -> str:
        with self.send(parcels, deadline_ms) as connection, connection.makefile() as lines:
            return lines.readline().strip()


class Load:
    """Three callers that ask a server again and again. All answers must have the same price."""

    def __init__(self, server: Server, cents: int) -> None:
        self.server, self.cents = server, cents
        self.answers: list[str] = []
        self.is_over = threading.Event()
        pool = concurrent.futures.ThreadPoolExecutor(3)
        self.callers = [pool.submit(self.call) for _ in range(3)]

    def call(self) -> None:
        while not self.is_over.is_set():
            self.answers.append(self.server.ask())

    def go_on(self) -> None:
        goal = len(self.answers) + 100
        wait_until(lambda: len(self.answers) >= goal, "100 more answers")

    def end(self) -> None:
        self.go_on()
        self.is_over.set()
        for caller in self.callers:
            caller.result()
        assert set(self.answers) == {str(self.cents)}, set(self.answers)
        self.server.process.kill(signal.SIGTERM)
        assert self.server.process.wait() == 0


def replaces_the_library_of_a_server_under_load(cluster: Cluster) -> None:
    port = cluster_test.free_port()
    scheduler = cluster.scheduler("--code-timeout", "600", port=port)
    front, back = Installation(cluster, "front", 490), Installation(cluster, "back", 490)
    old_worker = back.worker("w490")
    old = Load(Server(front), 490)
    old.go_on()  # Its process has loaded the library before the file is replaced.
    for cents in 520, 550:
        front.install(cents)
        back.install(cents)
        new = Load(Server(front), cents)
        new.server.process.wait_for_log(r"tasks wait: .*libexample_pricing\.so")
        new_worker = back.worker(f"w{cents}")
        new.go_on()
        # The old processes describe their library again, although its file is gone.
        scheduler.kill()
        scheduler.wait()
        scheduler = cluster.scheduler("--code-timeout", "600", port=port)
        new.go_on()
        old.end()
        cluster.wait_for_workers(2)
        builds = {worker["build"] for worker in cluster.status()["workers"]}
        table = subprocess.check_output([cluster.build / "scheduler/penstock", "workers"], text=True,
                                        env={"PENSTOCK_DASHBOARD": cluster.dashboard})
        assert len(builds) == 2 and all(build in table for build in builds), table
        old_worker.kill(signal.SIGTERM)
        old_worker.wait()
        old, old_worker = new, new_worker
    old.end()


def frees_the_worker_of_a_request_that_has_ended(cluster: Cluster) -> None:
    scheduler = cluster.scheduler()
    installation = Installation(cluster, "all", 490)
    installation.worker("w")
    server = Server(installation)
    with server.send(10**9, 10**9):
        wait_until(lambda: any(worker["assigned"] for worker in cluster.status()["workers"]), "the task to start")
    assert server.ask(2) == "980"
    assert server.ask(10**9, 200) == "too late"
    assert server.ask(0) == "error: the number of parcels must be at least 1"
    scheduler.kill()
    server.process.wait_for_log("lost the scheduler")
    assert server.ask(1, 100) == "too late"


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
