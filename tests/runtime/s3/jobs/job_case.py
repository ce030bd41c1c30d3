"""Shared by the tests of whole jobs. Their first argument is the program of job.cpp."""

import contextlib
import gzip
import io
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
import servers

servers.require_servers()
PROGRAM = os.path.abspath(sys.argv.pop(1))
SQL = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
PATIENCE = 200


def sales(first, end):
    """Returns the query for sales on three days. The price of each is its number."""
    return (f"select timestamp '2026-03-01' + to_seconds(n * 7919 % 259200) as time, 'shop ' || n % 7 as shop, n::double as price "
            f"from range({first}, {end}) numbers(n)")


def content_of(query, name, options=""):
    """Lets DuckDB write the rows in the format that the name says."""
    with tempfile.TemporaryDirectory() as folder:
        SQL.sql(f"copy ({query}) to '{folder}/{name}' {options}")
        return Path(folder, name).read_bytes()


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "the condition has not come true"
        time.sleep(0.02)


def prices_in(key, content):
    if key.endswith(".parquet"):
        return [int(price) for price in pq.read_table(pa.BufferReader(content))["price"].to_pylist()]
    lines = (gzip.decompress(content) if key.endswith(".gz") else content).decode().splitlines()
    assert lines[0] == "time,shop,price"
    return [int(float(line.rpartition(",")[2])) for line in lines[1:]]


class JobCase(unittest.TestCase):
    """Each test has a bucket, a relay before the server, and a working folder."""

    make_server = servers.Minio

    @classmethod
    def setUpClass(cls):
        cls.server = cls.enterClassContext(cls.make_server())

    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.bucket = self.server.new_bucket()
        self.relay = self.new_relay()

    def new_relay(self):
        return self.enterContext(servers.Relay(self.server))

    def put(self, key, content):
        self.server.put(self.bucket, key, content)
        return len(content)

    def put_sales(self, key, first, end, options=""):
        return self.put(key, content_of(sales(first, end), "a." + key.rpartition("/")[2].partition(".")[2], options))

    def keys(self, prefix="out"):
        return [key for key in self.server.keys(self.bucket, prefix) if not key.endswith("/")]

    def start(self, job, source, sink, *options, **variables):
        """A path that begins with ./ is local, and any other is in the bucket."""
        paths = [path if path.startswith(("./", "s3:")) else f"s3://{self.bucket}/{path}" for path in (source, sink)]
        with open("log", "w") as log, open("ticks", "w") as ticks:
            self.process = subprocess.Popen([PROGRAM, job, *paths, *options], stdout=ticks, stderr=log,
                                            env=self.relay.environment(TMPDIR=os.getcwd(), **variables))
        self.addCleanup(self.process.wait)
        self.addCleanup(self.process.kill)
        return self.process

    def log(self):
        # The loader prints such a line if the libcurl is not that of the build.
        return re.sub(".*libcurl.*no version information available.*\n", "", Path("log").read_text())

    def finish(self, status=0):
        self.assertEqual(self.process.wait(PATIENCE), status, self.log())
        return self.log()

    def run_job(self, *words, status=0, **variables):
        """Returns the log."""
        self.start(*words, **variables)
        return self.finish(status)

    def kill_job(self):
        self.process.send_signal(signal.SIGKILL)

    def prices(self, prefix="out"):
        return [price for key in self.keys(prefix) for price in prices_in(key, self.server.get(self.bucket, key))]

    def expect_prices(self, actual, expected):
        """Unlike assertEqual(), it is quick for long lists that differ."""
        self.assertTrue(actual == list(expected), f"got {len(actual)} rows: {actual[:20]} ... {actual[-5:]}\n{self.log()}")

    def expect_income(self, rows):
        """Compares the objects of the job `income` with the answer of DuckDB."""
        with tempfile.TemporaryDirectory() as folder:
            for number, key in enumerate(self.keys()):
                Path(folder, f"{number}{Path(key).suffix}").write_bytes(self.server.get(self.bucket, key))
            actual = SQL.sql(f"select epoch(start), key, value from '{folder}/*{Path(key).suffix}' order by all").fetchall()
        expected = f"select epoch(date_trunc('hour', time)), shop, sum(price) from ({sales(0, rows)}) group by all order by all"
        self.assertTrue(actual == SQL.sql(expected).fetchall(), self.log())


def parquet_of(table, **options):
    buffer = io.BytesIO()
    pq.write_table(table, buffer, **options)
    return buffer.getvalue()
