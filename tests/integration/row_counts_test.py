#!/usr/bin/env python3
"""Compares the dashboard's graph and rows with programs and their files. row_counts_test.py --build DIR CASE runs a case."""

import collections
import csv
import datetime
import json
import pathlib
import signal
import time

import cluster_test
from cluster_test import DEADLINE, wait_until
from dashboard_browser_test import wait_for
from dashboard_test import browser_at, wait_for_count
from ended_test import check_figures_have_room, wait_for_text
from figures_test import get

FATES = "read", "filtered", "late", "failed", "aggregated", "waiting", "written", "set_aside"
INCOME = ["payments", "bad.jsonl", "scatter", "is_paid", "in_euros", "event_time", "income", "gather", "out"]


def start_cluster(cluster, workers=1):
    cluster.demo_bin = cluster.build / "tests/integration/counted_payments"
    cluster.scheduler()
    cluster.workers(workers)
    cluster.wait_for_workers(workers)


class Job:
    """Runs counted_payments.cpp, and knows the kinds of the rows in its input."""

    def __init__(self, cluster, shape):
        self.cluster, self.shape = cluster, shape
        self.folder = pathlib.Path(cluster.folder.name) / shape
        self.folder.mkdir()
        (self.folder / "payments.csv").write_text("id,time,currency,cents\n")
        self.kinds = collections.Counter()
        self.second = 1_700_000_000
        self.program = None

    def append(self, rows, only=None, seconds_per_row=0.01):
        lines = []
        for number in range(self.kinds.total() + 1, self.kinds.total() + rows + 1):
            periods = (997, "broken"), (7, "free"), (499, "foreign"), (311, "old"), (1, "good")
            kind = only or next(kind for period, kind in periods if number % period == 0)
            self.kinds[kind] += 1
            self.second += seconds_per_row
            moment = datetime.datetime.fromtimestamp(self.second - (100 if kind == "old" else 0), datetime.timezone.utc)
            cents = {"broken": "many", "free": 0}.get(kind, 250)
            lines.append(f"{number},{moment:%Y-%m-%dT%H:%M:%SZ},{'XXX' if kind == 'foreign' else 'EUR'},{cents}\n")
        with open(self.folder / "payments.csv", "a") as file:
            file.write("".join(lines))

    def start(self, **env):
        program = self.cluster.build / "tests/integration/counted_payments"
        self.program = self.cluster.start(self.shape, [program, getattr(self.cluster, "address", ""), self.folder, self.shape], env)
        if self.shape in ("local", "local_changed"):
            self.cluster.dashboard = self.program.wait_for_log(r"dashboard: (http://[^/\s]+)").group(1)

    def stop(self, how=signal.SIGKILL):
        self.program.kill(how)
        self.program.wait()
        if not self.shape.startswith("local"):
            wait_until(lambda: not self.streams(), "the end of the stream")

    def streams(self):
        streams = json.loads(get(self.cluster, "/api/v2/overview"))["streams"]
        return [one for one in streams if one["client"]["name"] in (self.shape, "this program")]

    def stream(self, path=""):
        assert self.program.process.poll() is None, self.program.log()
        [stream] = wait_until(self.streams, "the stream")
        return json.loads(get(self.cluster, f"/api/v2/graphs/{stream['id']}{path}"))

    def names(self):
        return [one["name"] for one in self.stream()["graph"]["nodes"]]

    def node(self, name):
        # The first report may come while the program still builds its graph.
        [node] = wait_until(lambda: [one for one in self.stream()["graph"]["nodes"] if one["name"] == name], f"the node {name}")
        return self.stream(f"/nodes/{node['id']}")

    def lines(self, name):
        return (self.folder / name).read_text().splitlines() if (self.folder / name).exists() else []

    def paid(self):
        return self.kinds.total() - self.kinds["broken"] - self.kinds["free"]

    def expect(self, outputs=("out.csv",), **counts):
        """Waits until the dashboard has these counts, and those of the input and the files."""
        end = time.monotonic() + DEADLINE
        while True:
            files = {"set_aside": len(self.lines("bad.jsonl"))}
            if outputs:
                files["written"] = max(len(self.lines(name)[1:]) for name in outputs)
            expected = {**dict.fromkeys(FATES, 0), "is_partial": False, "read": self.kinds.total(), "filtered": self.kinds["free"],
                        "failed": self.kinds["broken"], **files, **counts}
            rows = self.stream()["rows"]
            if rows == expected and files.items() <= rows.items() and rows["failed"] == rows["set_aside"]:
                return
            assert time.monotonic() < end, f"\nexpected {expected}\ngot      {rows}\nfiles    {files}\n{self.program.log()}"
            time.sleep(0.1)

    def expect_income(self):
        self.expect(failed=self.kinds["broken"] + self.kinds["foreign"], late=self.kinds["old"], aggregated=self.kinds["good"])

    def restart_while_busy(self):
        for how in signal.SIGKILL, signal.SIGINT, signal.SIGKILL:
            letters = len(self.lines("bad.jsonl")) + 10
            self.append(3000, only="free")  # blocks without any result
            self.append(20_000)
            wait_until(lambda letters=letters: len(self.lines("bad.jsonl")) >= letters, "further dead letters")
            self.stop(how)
            self.start()


def started(cluster, shape, rows):
    job = Job(cluster, shape)
    job.append(rows)
    job.start()
    return job


def counts_folded_rows_across_kills(cluster):
    start_cluster(cluster)
    job = started(cluster, "income", 20_000)
    job.expect_income()
    assert all(job.node(name)["worker_share"] > 0 for name in ("payments", "event_time", "income"))
    assert job.node("out")["worker_share"] == 0
    job.restart_while_busy()
    job.append(1, only="good", seconds_per_row=60)  # it closes all other windows
    job.expect_income()
    wait_until(lambda: sum(int(row["value"] or 0) for row in csv.DictReader(job.lines("out.csv"))) == job.kinds["good"] - 1, "all results")
    assert f'penstock_stream_rows{{client="income",stream="payments",fate="late"}} {job.kinds["old"]}\n' in get(cluster, "/metrics")


def counts_encoded_rows_of_two_branches_across_kills(cluster):
    start_cluster(cluster)
    job = started(cluster, "copies", 20_000)
    job.expect(("out.csv", "copy.csv"), written=job.paid())
    assert job.node("out")["worker_share"] > 0

    def gathers_have_rates():
        job.append(7)
        return all(0 < one["rate"] < 1000 for one in job.stream()["graph"]["nodes"] if one["kind"] == "gather")
    wait_until(gathers_have_rates, "the rate of single elements after blocks")
    job.restart_while_busy()
    job.expect(("out.csv", "copy.csv"), written=job.paid())
    for sink in "out", "copy":
        wait_until(lambda sink=sink: job.node(sink)["rows"]["written"] == len(job.lines(f"{sink}.csv")) - 1 == job.paid(), f"the rows of {sink}")


def counts_a_filter_once_before_filtering_branches(cluster):
    start_cluster(cluster)
    job = started(cluster, "split", 20_000)
    job.restart_while_busy()
    job.append(1000)
    domestic = job.paid() - job.kinds["foreign"]
    job.expect(filtered=job.kinds["free"] + domestic, written=domestic)
    assert len(job.lines("out.csv")) == domestic + 1


def counts_the_rows_that_nodes_on_workers_drop(cluster):
    start_cluster(cluster)
    for shape in "running", "running_by_key", "flat":
        job = started(cluster, shape, 20_000)
        job.restart_while_busy()
        job.append(1000)
        job.expect(filtered=job.kinds["free"] + job.kinds["foreign"])
        job.stop()
    job = started(cluster, "unique", 498)
    job.expect(filtered=497, written=1)


def counts_the_rows_that_wait_or_end_in_joins_on_workers(cluster):
    start_cluster(cluster)
    job = Job(cluster, "joined")
    job.append(10, only="good")
    job.start()

    def expect_in_join(filtered, waiting):
        def is_counted():
            rows = job.node("join")["rows"] or {}
            return (rows.get("filtered"), rows.get("waiting"), job.stream()["rows"]["waiting"]) == (filtered, waiting, waiting)
        wait_until(is_counted, "the rows of the join")
    expect_in_join(9, 1)
    job.stop(signal.SIGINT)
    job.append(5, only="good")
    job.start()
    expect_in_join(14, 1)


def counts_the_rows_before_a_blocked_sink(cluster):
    start_cluster(cluster)
    job = Job(cluster, "blocked")
    job.append(10_000)  # the last one blocks
    taken = job.paid()
    job.append(10_000)
    job.start()

    def adds_up():
        rows = job.stream()["rows"]
        return rows["written"] == taken and rows["waiting"] > 0 and rows["read"] == sum(rows[fate] for fate in FATES[1:-1])
    wait_until(adds_up, "rows that wait")
    (job.folder / "door").touch()
    job.expect((), written=job.paid())


def counts_local_rows_across_changes_of_the_program(cluster):
    job = started(cluster, "local", 1000)
    job.expect(written=job.paid(), waiting=job.paid())
    job.stop(signal.SIGINT)
    job.shape = "local_changed"
    job.append(1000)
    job.start()
    job.expect(written=job.paid(), waiting=job.paid())

    job.stop(signal.SIGINT)
    job.shape = "local_unwatched"
    job.append(10)
    job.start()
    wait_until(lambda: len(job.lines("out.csv")) == job.paid() + 1, "the rows that nothing counts")
    job.stop(signal.SIGINT)
    job.shape = "local"
    job.start()
    rows = job.stream()["rows"]
    assert rows["is_partial"] and rows["read"] == 2000, rows

    job.stop()
    job.start(PENSTOCK_START_AFRESH="1")
    job.expect(written=job.paid(), waiting=job.paid())


def hides_inner_nodes_and_times_keyed_calls(cluster):
    start_cluster(cluster)
    job = started(cluster, "keyed", 1000)
    job.expect(written=job.paid(), aggregated=job.paid())
    names = ["payments", "scatter", "is_paid", "balance", "once", "batches", "apart", "all", "gather", "out"]
    assert sorted(job.names()) == sorted([*names, "bad.jsonl"]), job.names()
    graph = job.stream()["graph"]
    name_of = {one["id"]: one["name"] for one in graph["nodes"]}
    edges = sorted((name_of[one["from"]], name_of[one["to"]]) for one in graph["edges"] if not one["errors"])
    assert edges == sorted(zip(names, names[1:], strict=False)), edges
    wait_until(lambda: sum(one["calls"] for one in job.node("balance")["workers"]) >= job.paid(), "the calls on the worker")
    balance = job.node("balance")
    assert balance["worker_share"] == 1 and balance["mean"] == balance["workers"][0]["mean"] > 0, balance


def shows_the_users_graph_and_its_rows_in_a_browser(cluster):
    start_cluster(cluster)
    job = started(cluster, "income", 20_000)
    job.expect_income()
    with browser_at(cluster.dashboard) as browser:
        def texts(selector):
            return browser.evaluate(f"[...document.querySelectorAll({selector!r})].map((one) => one.textContent)")

        browser.evaluate(f"location.hash = '#/streams/{job.stream()['id']}/{job.node('in_euros')['id']}'")
        wait_for_count(browser, ".graph .node", len(INCOME))
        assert sorted(texts(".graph .name")) == sorted(INCOME)
        assert texts(".together.workers .name") == ["is_paid", "in_euros"]
        assert texts(".node:has(.where:not(:empty)) .name") == ["payments", "event_time", "income"]
        wait_until(lambda: texts(".has-errors .name") == ["payments", "in_euros"], "the nodes with errors")
        wait_for_text(browser, ".node-errors", "no rate for XXX")
        wait_until(lambda: texts(".row-fates dd") == [f"{job.stream()['rows'][fate]:,}" for fate in FATES[:-1]], "the rows on the page")
        wait_for_text(browser, ".row-lines", f"on the workers {job.kinds['free']:,} filtered, {job.kinds['foreign']} failed")
        check_figures_have_room(browser)

        browser.evaluate("location.hash = '#/workers'")
        expected = f"is_paid,0,in_euros,{job.kinds['foreign']}"
        wait_for(browser, f"""[...document.querySelectorAll('#plan-table tbody tr')]
            .map((row) => [row.cells[0].textContent, row.cells[6].textContent]).join() === {expected!r}""", expected)


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
