#!/usr/bin/env python3
"""Tests values that workers read from each other. values_test.py --build DIR CASE runs a case."""

import subprocess
import sys

import cluster_test


def reads_a_value_on_one_machine_and_from_others(cluster):
    """A worker in a separate PID namespace shares no memory with others, as if it were on another machine."""
    apart = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if subprocess.run([*apart, "true"], stderr=subprocess.DEVNULL).returncode != 0:
        apart += ["--user", "--map-root-user"]
    if subprocess.run([*apart, "true"]).returncode != 0:
        print("skipped: this user may not have PID namespaces, by which processes share no memory")
        sys.exit(77)
    for command, machines in ([], 1), (apart, 3):
        cluster.scheduler()
        program = cluster.build / "tests/integration/large_value"
        workers = [cluster.start(f"worker-{n}", [*command, cluster.worker_bin, "--scheduler", cluster.address,
                                                 "--name", f"worker-{n}", "--app", program]) for n in (1, 2)]
        reader = cluster.start("reader", [program, cluster.address])
        assert reader.wait() == 0, reader.log() + workers[0].log()
        assert reader.out() == (f"{machines} machines, 50000000 bytes, right on the other worker, right here\n"), \
            reader.out()
        for worker in workers:
            worker.kill()  # unshare does not forward other signals
            worker.wait()


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
