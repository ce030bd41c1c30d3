"""Jobs from objects to objects, under kills of the program, its workers and the server."""

import contextlib
import itertools
import os
import random
import signal
import threading
import unittest
from pathlib import Path

from job_case import PATIENCE, JobCase, prices_in, servers


def is_symbolizer(pid):
    """That helper belongs to clang's sanitizers. If it is killed, its parent dies of SIGPIPE."""
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/comm").read_text() == "llvm-symbolizer\n"
    return False


def children_of(pid):
    found = []
    for path in Path(f"/proc/{pid}/task").glob("*/children"):
        with contextlib.suppress(OSError):
            found += map(int, path.read_text().split())
    return [child for child in found if not is_symbolizer(child)]


def workers_of(pid):
    """Returns the descendants that have no children."""
    return [worker for child in children_of(pid) for worker in workers_of(child) or [child]]


class KillsOnMinio(JobCase):
    def consume(self, prefix):
        """Takes the objects away, and returns their rows."""
        rows = []
        for key in self.keys(prefix):
            rows += prices_in(key, self.server.get(self.bucket, key))
            self.server.delete(self.bucket, key)
        return rows

    def test_each_row_appears_once_whichever_request_a_kill_hits(self):
        self.put_sales("in/a.csv", 0, 10)
        for step in itertools.count():
            numbers = itertools.count()

            def strike(request, step=step, numbers=numbers):
                if request.key.startswith("out") and next(numbers) == step // 2:
                    request.after = self.kill_job
                    if step % 2 == 0:
                        request.fail(500, "NeverArrived")

            job = "copy", "in", f"out{step}/%F.csv", f"state={step}.db", "rows=5"
            self.relay.hook = strike
            status = self.start(*job).wait(PATIENCE)
            self.assertIn(status, (0, -signal.SIGKILL), self.log())
            self.relay.hook = None
            taken = self.consume(f"out{step}/")
            self.run_job(*job)
            self.expect_prices(sorted(taken + self.consume(f"out{step}/")), range(10))
            if status == 0:
                break
        self.assertGreater(step, 20)

    def test_the_answer_equals_that_of_duckdb_under_kills_and_faults(self):
        for number in range(30):
            self.put_sales(f"in/{number % 3}/{number}.csv.gz", number * 3000, (number + 1) * 3000)
        dice = random.Random(int(os.environ.get("PENSTOCK_SEED", "1")))

        def kill_workers():
            workers = workers_of(self.process.pid)
            killed.extend(workers)
            for worker in workers:
                os.kill(worker, signal.SIGKILL)

        # Each entry strikes at the given request of a kind, counted from the entry before it.
        plan = [("get", 4, kill_workers), ("get", 8, self.kill_job), ("get", 4, self.server.restart), ("get", 4, self.kill_job),
                ("part", 2, self.kill_job), ("parts", 1, self.server.restart), ("complete", 2, self.kill_job)]
        killed, seen, lock = [], [], threading.Lock()

        def strike(request):
            with lock:
                if plan and request.operation == plan[0][0] and not seen.append(request) and len(seen) == plan[0][1]:
                    seen.clear()
                    plan.pop(0)[2]()
                fault = dice.randrange(25)
            if fault == 0:
                request.fail(503, "SlowDown")
            request.drop_answer = fault == 1
            request.cut_after = 100 if fault == 2 else None

        self.relay.hook = strike
        job = "income", "in/**/*.csv.gz", "out/day=%F/{part}.parquet", "state=state.db", "rows=60", "block=50000"
        while self.start(*job, AWS_MAX_ATTEMPTS=30).wait(PATIENCE) == -signal.SIGKILL:
            pass
        self.finish()
        self.assertEqual(plan, [])
        self.assertGreaterEqual(len(killed), 2)
        self.expect_income(90_000)


class KillsOnSeaweed(KillsOnMinio):
    make_server = servers.Seaweed


if __name__ == "__main__":
    unittest.main()
