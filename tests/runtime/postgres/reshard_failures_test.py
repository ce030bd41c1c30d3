"""Goes from 2 to 5 to 3 shards while copies and the command are killed and frozen, and compares the tables with DuckDB's.

PENSTOCK_SIM_SEED chooses other input and other failures.
"""

import contextlib
import ctypes
import os
import random
import signal
import time
import unittest

import duckdb
from reshard_test import WithSales

TAKEOVER_MS = 1500
PARTITIONS = 7
LAST_SECOND = 1_000_000
ANSWERS = {
    "counts": "select key, 0, row_number() over (partition by key) from sales",
    "sums": f"""select key, second // 10 * 10 - back, sum(amount) from sales, (values (0), (10)) as hops (back)
                where second < {LAST_SECOND} group by all""",
}


class MockKafka:
    """The mock cluster of librdkafka, with the topic "sales"."""

    def __init__(self):
        self.library = ctypes.CDLL("librdkafka.so.1")
        settings = self.make("conf_new")
        error = ctypes.create_string_buffer(200), ctypes.c_size_t(200)
        for name, value in ((b"test.mock.num.brokers", b"1"), (b"log_level", b"3")):
            assert self.library.rd_kafka_conf_set(settings, name, value, *error) == 0
        self.producer = self.make("new", 0, settings, *error)
        cluster = self.make("handle_mock_cluster", self.producer)
        assert self.library.rd_kafka_mock_topic_create(cluster, b"sales", PARTITIONS, 1) == 0
        self.address = ctypes.string_at(self.make("mock_cluster_bootstraps", cluster)).decode()
        self.topic = self.make("topic_new", self.producer, b"sales", None)

    def make(self, name, *arguments):
        function = getattr(self.library, "rd_kafka_" + name)
        function.restype = ctypes.c_void_p
        return ctypes.c_void_p(function(*arguments))

    def write(self, sales, first_partition=0):
        copy_value = 2
        for number, sale in enumerate(sales, first_partition):
            value = " ".join(map(str, sale)).encode()
            assert self.library.rd_kafka_produce(self.topic, number % PARTITIONS, copy_value, value,
                                                 ctypes.c_size_t(len(value)), None, ctypes.c_size_t(0), None) == 0
        assert self.library.rd_kafka_flush(self.producer, 60_000) == 0

    def close(self):
        self.library.rd_kafka_topic_destroy(self.topic)
        self.library.rd_kafka_destroy(self.producer)


class ReshardUnderFailures(WithSales):
    def setUp(self):
        super().setUp()
        self.random = random.Random(int(os.environ.get("PENSTOCK_SIM_SEED", "1")))
        self.kafka = None
        self.second = 100
        self.copies = {}  # the living ones, with their numbers of shards
        self.all_copies = []
        self.frozen = {}  # until these times
        self.failures = 0

    def send(self, sales):
        if self.kafka:
            self.kafka.write(sales)
            self.sales += sales
        else:
            self.write(sales)

    def supervise(self, shards):
        """Keeps one standby, as a supervisor would, and wakes frozen processes up."""
        for process, until in list(self.frozen.items()):
            if time.monotonic() > until:
                process.send_signal(signal.SIGCONT)
                del self.frozen[process]
        self.copies = {copy: count for copy, count in self.copies.items() if copy.poll() is None}
        for _ in range(shards + 1 - list(self.copies.values()).count(shards)):
            self.all_copies.append(self.shard(shards, source="kafka" if self.kafka else "watch", timeout=TAKEOVER_MS))
            self.copies[self.all_copies[-1]] = shards

    def disturb(self, process):
        self.failures += 1
        if self.failures % 2:
            process.kill()
        else:
            process.send_signal(signal.SIGSTOP)
            self.frozen[process] = time.monotonic() + self.random.choice([0.3, 2 * TAKEOVER_MS / 1000])

    def run_until(self, shards, is_done, failures, feeds=True):
        """The number of failures is limited, so that the copies make progress on a busy machine too."""
        end = time.monotonic() + 180
        while not is_done():
            self.assertLess(time.monotonic(), end, self.logs()[-8000:] if time.monotonic() >= end else "")
            self.supervise(shards)
            if feeds:
                self.second += 1
                self.send([(self.random.randrange(200), self.second - self.random.randrange(3), self.random.randrange(1000))
                           for _ in range(10 * PARTITIONS)])
            if failures > 0 and self.random.random() < 0.4:
                failures -= 1
                self.disturb(self.random.choice(list(self.copies)))
            time.sleep(0.1)

    def logs(self):
        return "".join(copy.log() for copy in self.all_copies)

    def count(self, rows):
        return int(self.sql(f"select count(*) from {rows}"))

    def work(self, shards):
        for _ in range(2):
            second = self.second + 10
            self.run_until(shards, lambda goal=second: self.count(f"sums where second + 20 > {goal}") > 0, 4)

    def reshard(self, old, new):
        words = "reshard", self.db, "--name", "sales", "--shards", new
        for _ in range(2):
            self.disturb(self.random.choice(list(self.copies)))
        for _ in range(2):
            command = self.command(*words)
            time.sleep(self.random.uniform(0, 0.3))
            self.disturb(command)
        last = self.command(*words)
        self.run_until(old, lambda: last.poll() is not None, 4)
        self.assertEqual(last.returncode, 0, last.log())

    def check(self):
        self.work(2)
        for old, new in ((2, 5), (5, 3)):
            self.reshard(old, new)
            self.work(new)
        self.send([(0, LAST_SECOND, 0)] * PARTITIONS)
        path = self.folder / "sales.csv"
        path.write_text("key,second,amount\n" + "".join(",".join(map(str, sale)) + "\n" for sale in self.sales))
        with contextlib.closing(duckdb.connect()) as database:
            database.execute("create table sales as select * from read_csv(?)", [str(path)])
            answers = {table: sorted(database.execute(query).fetchall()) for table, query in ANSWERS.items()}
        self.run_until(3, lambda: all(self.count(table) >= len(rows) for table, rows in answers.items()), 0, False)
        self.run_until(3, lambda: self.count("penstock_mail") == 0 and self.count("penstock_states") == 3, 0, False)
        for table, rows in answers.items():
            found = self.rows(table)
            self.assertTrue(found == rows, (table, len(found), len(rows), sorted(set(found) ^ set(rows))[:20]))
        for copy in self.all_copies:
            self.assertIn(copy.poll(), (None, 1, 2, -signal.SIGKILL), copy.log())
            if copy.returncode in (1, 2):
                self.assertRegex(copy.log(), "has lost the lock|so this instance ends|was saved with")
        print(f"{len(self.sales)} elements, {len(answers['sums'])} windows, {self.failures} kills and freezes")

    def test_from_a_folder(self):
        self.check()

    def use_kafka(self):
        self.kafka = self.enterContext(contextlib.closing(MockKafka()))
        self.input = self.kafka.address

    def test_from_kafka(self):
        self.use_kafka()
        self.check()

    def test_partitions_that_are_ahead_keep_their_times(self):
        self.use_kafka()
        self.kafka.write([(1, 100, 1)] * PARTITIONS)
        self.kafka.write([(0, LAST_SECOND, 0)] * (PARTITIONS - 1), 1)
        self.run_until(2, lambda: self.count("counts") == 2 * PARTITIONS - 1, 0, False)
        command = self.command("reshard", self.db, "--shards", 3)
        self.run_until(2, lambda: command.poll() == 0, 0, False)
        self.kafka.write([(1, 100, 1)])
        self.kafka.write([(0, LAST_SECOND, 0)])
        self.run_until(3, lambda: self.count("sums") > 1, 0, False)
        self.assertEqual(self.rows("sums"), [(1, 90, PARTITIONS + 1), (1, 100, PARTITIONS + 1)])


if __name__ == "__main__":
    unittest.main()
