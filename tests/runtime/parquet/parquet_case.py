"""Shared by the tests of Parquet. Their first argument is the program to test."""

import datetime
import json
import os
import subprocess
import sys
import tempfile
import unittest

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq

PROGRAM = os.path.abspath(sys.argv.pop(1))
SQL = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})


def everything(n):
    """A value of the struct Everything of rows.hpp, as JSON."""
    item = {"name": f"item {n % 7}", "price": None if n % 3 == 0 else n / 4}
    return {
        "flag": n % 3 == 1, "letter": "xyz"[n % 3], "tiny": n % 256 - 128, "port": 65535 - n % 1000, "id": n,
        "huge": 2**64 - 1 - n % 1000, "ratio": n % 100 / 8, "text": "Grüße\0\n" * (n % 4), "state": n % 2, "wait": -n,
        "second": f"19{n % 100:02}-03-04T10:20:30Z", "micro": f"2026-03-04T10:20:30.{n % 1000:03}001Z",
        "date": f"{1900 + n % 300}-02-28", "maybe": [None, True, False][n % 3], "best": item if n % 2 else None,
        "items": [item] * (n % 3), "grid": [None, [], [[]], [[n, None], [], [None]]][n % 4], "point": [n, 0.5],
        "by_name": {f"k{i}": item for i in range(n % 3)}, "both": [n, "b"],
    }


def as_json(row):
    """Converts such a row of pyarrow."""
    times = {name: row[name].astimezone(datetime.UTC).isoformat().replace("+00:00", "Z") for name in ("second", "micro")}
    by_name = dict(entry.values() if isinstance(entry, dict) else entry for entry in row["by_name"])
    return row | times | {"date": str(row["date"]), "by_name": by_name, "both": list(row["both"].values())}


def run(*words, **options):
    return subprocess.run([PROGRAM, *map(str, words)], capture_output=True, timeout=250, check=False, **{"text": True} | options)


class ParquetCase(unittest.TestCase):
    def setUp(self):
        os.chdir(self.enterContext(tempfile.TemporaryDirectory()))
        self.reader = None

    def read(self, kind, path="a.parquet", rounds=False, skipped=0):
        """Returns the rows. A bad one is a text that begins with "bad:", and an error of the file begins with "stop:"."""
        self.reader = self.reader or self.enterContext(
            subprocess.Popen([PROGRAM, "read"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, errors="replace"))
        print(kind, int(rounds), skipped, path, file=self.reader.stdin, flush=True)
        rows = []
        while (line := self.reader.stdout.readline()) != "\n":
            self.assertTrue(line.endswith("\n"), "the program has crashed")
            rows.append(json.loads(line) if line[0] == "{" else line.strip())
        return rows

    def expect(self, kind, expected, **options):
        """Compares the column v. "bad: TEXT" matches an error that contains TEXT, and so does "stop: TEXT"."""
        rows = self.read(kind, **options)
        self.assertEqual(len(rows), len(expected), rows)
        for row, wanted in zip(rows, expected, strict=True):
            if isinstance(row, str):
                start, _, text = str(wanted).partition(": ")
                self.assertTrue(row.startswith(start + ": from_parquet('") and text in row, f"{row} is not {wanted}")
            else:
                self.assertEqual(row["v"], wanted)

    def expect_rows(self, rows, expected):
        for row, wanted in zip(rows, expected, strict=True):
            self.assertEqual(row, wanted)

    def column(self, values, kind=None, **options):
        pq.write_table(pa.table({"v": pa.array(values, kind)}), "a.parquet", **options)

    def write(self, rows, path="a.parquet", compression="snappy", group=1000):
        done = run("write", path, compression, group, input="".join(json.dumps(row) + "\n" for row in rows))
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.splitlines()
