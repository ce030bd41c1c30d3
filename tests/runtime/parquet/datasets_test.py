"""Folders of Parquet files, with persist() and with watch."""

import json
import signal
import subprocess
import unittest
from datetime import date
from pathlib import Path

import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
from parquet_case import PROGRAM, SQL, ParquetCase, run


def sales(count):
    shops = ["a/b=c 100%", None, "Köln", "007", "a+b"]
    return pa.Table.from_pylist([{"id": n, "day": date(2026, 3, 1 + n % 2), "shop": shops[n % 5]} for n in range(count)])


class Datasets(ParquetCase):
    def expect_copy_of(self, table):
        done = run("copy", -1)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.expect_rows(pa.table(SQL.sql("from 'out/**/*.parquet' order by id")).to_pylist(), table.to_pylist())
        return done.stderr

    def test_members_get_the_values_in_the_names_of_folders(self):
        table = sales(30)
        SQL.register("sales", table[10:20])
        pq.write_to_dataset(table[:10], "in/arrow", ["day", "shop"])
        SQL.sql("copy sales to 'in/duckdb' (format parquet, partition_by (day, shop))")
        pl.from_arrow(table[20:]).write_parquet("in/polars", partition_by=["day", "shop"])
        Path("in/_SUCCESS").touch()
        for name in "_manifest.json", "_other.txt":
            Path("in", name).write_text("{}")
        pq.write_metadata(table.schema, "in/_common_metadata")
        self.assertEqual(self.expect_copy_of(table).count("pandas opens this dataset only with partitioning=None"), 1)
        self.assertEqual(pl.read_parquet("out/**/*.parquet").sort("id").to_dicts(), table.to_pylist())
        self.assertEqual(pq.read_table("out", partitioning=None).sort_by("id").to_pylist(), table.to_pylist())
        self.assertEqual(len(pd.read_parquet("out", partitioning=None)), len(table))
        Path("in").rename("old")
        Path("out").rename("in")
        for path in Path().glob("state.db*"):
            path.unlink()
        self.expect_copy_of(table)

    def test_pandas_polars_and_duckdb_read_datasets_in_each_format(self):
        shops = ["AC/DC", "Köln", "007", "店" * 60] * 3
        pq.write_table(sales(12).set_column(2, "shop", [shops]), "in")
        done = run("each_kind")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("partitioning", done.stderr)
        for kind in "key", "time":
            csv, jsonl = f"csv/{kind}/*/*.csv", f"jsonl/{kind}/*/*.jsonl.gz"
            frames = [pd.read_parquet(f"parquet/{kind}"), pl.read_parquet(f"parquet/{kind}"),
                      pl.read_csv(csv, schema_overrides={"shop": pl.String}), pl.read_ndjson(jsonl),
                      pd.concat(pd.read_csv(path, dtype={"shop": str}) for path in Path().glob(csv)),
                      pd.concat(pd.read_json(path, lines=True, dtype=False) for path in Path().glob(jsonl))]
            frames += [SQL.sql(f"from '{path}'").df() for path in (csv, jsonl, f"parquet/{kind}/*/*.parquet")]
            for frame in frames:
                self.assertEqual(sorted(zip(frame["id"], frame["shop"], strict=True)), list(enumerate(shops)))

    def test_a_dataset_keeps_the_unit_of_its_windows(self):
        Path("windows").mkdir()
        for earlier, keeps, unit in ("true", "default", "ns"), ("false", "default", "us"), ("true", "false", "us"):
            Path("windows/2026-03-04.parquet").write_bytes(run("window", 0, earlier, text=False).stdout)
            done = run("window", 0, keeps, text=False)
            self.assertEqual(pq.read_schema(pa.BufferReader(done.stdout)).field("end").type.unit, unit)
            self.assertEqual(b"keeps the types" in done.stderr, unit == "ns")

    def test_a_dataset_keeps_the_type_of_its_keys(self):
        pq.write_table(sales(4), "in")
        Path("parquet/key/shop=old").mkdir(parents=True)
        pq.write_table(sales(1), "parquet/key/shop=old/2025-01-01.parquet")
        self.assertIn("keeps the types", run("each_kind").stderr)
        self.assertEqual([pq.read_schema(path).field("shop").type for path in Path().glob("parquet/key/shop=*/*")], [pa.string()] * 5)
        Path("parquet").rename("old")
        for _ in range(2):
            self.assertNotIn("keeps the types", run("each_kind").stderr)

    def test_a_folder_must_fit_its_member_and_a_column_takes_precedence(self):
        for folder, column, expected in [("v=07", "x", [7, 7]), ("v=8", "v", [1, 2]), ("v=x", "x", ["stop: 'x' in the name"]),
                                         ("v=__HIVE_DEFAULT_PARTITION__", "x", ["stop: means null"]),
                                         ("v=9/w=1", "x", [9, 9]), ("v=9/data", "x", [9, 9])]:
            Path(folder).mkdir(parents=True)
            pq.write_table(pa.table({column: [1, 2]}), f"{folder}/a")
            self.expect("int", expected, path=f"{folder}/a")

    def test_each_row_is_copied_once_although_the_program_is_killed(self):
        table = sales(100_000)
        Path("in").mkdir()
        pq.write_table(table[:60_000], "in/1.parquet", row_group_size=25_000)
        pq.write_table(table[60_000:], "in/2.parquet")
        for fatal in 20_000, 45_000, 60_000, 95_000, 99_999:
            done = run("copy", fatal)
            self.assertEqual(done.returncode, -signal.SIGKILL, done.stderr)
        self.expect_copy_of(table)
        self.expect_copy_of(table)

    def test_no_policy_skips_a_damaged_file_and_the_job_continues_after_its_repair(self):
        table = sales(20)
        Path("in").mkdir()
        pq.write_table(table[:10], "in/1.parquet")
        Path("in/2.parquet").write_bytes(Path("in/1.parquet").read_bytes()[:-20])
        done = run("copy", -1)
        self.assertEqual(done.returncode, 1)
        self.assertIn("from_parquet('in/2.parquet'): the file is damaged", done.stderr)
        pq.write_table(table[10:], "in/2.parquet")
        self.expect_copy_of(table)

    def test_a_file_that_is_overwritten_meanwhile_stops_the_source(self):
        plain = {"compression": "none", "use_dictionary": False}
        self.column([1] * 500_000, **plain)
        with subprocess.Popen([PROGRAM, "read"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as reader:
            print("int 0 0 a.parquet", file=reader.stdin, flush=True)
            reader.stdout.readline()  # the full pipe holds it back
            self.column([2] * 500_001, **plain)
            output = reader.communicate()[0]
        self.assertIn("has changed while it was read", output[-200:])
        self.assertEqual(output.count('"v":2'), 0)

    def test_new_files_follow_the_existing_ones(self):
        pq.write_table(pa.table({"cost": [0.5]}), "0.parquet")
        with subprocess.Popen([PROGRAM, "watch", "*.parquet"], stdout=subprocess.PIPE) as watcher:
            try:
                for n in range(3):
                    self.assertEqual(json.loads(watcher.stdout.readline()), {"name": f"{n}.parquet", "price": n + 0.5})
                    pq.write_table(pa.table({"cost": [n + 1.5]}), "new")
                    Path("new").rename(f"{n + 1}.parquet")
            finally:
                watcher.terminate()
                watcher.communicate()
        self.assertEqual(watcher.returncode, 0)


if __name__ == "__main__":
    unittest.main()
