"""pyarrow, pandas, DuckDB and Polars read the files of to_parquet()."""

import unittest
from decimal import Decimal
from pathlib import Path

import pandas as pd
import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
from parquet_case import SQL, ParquetCase, as_json, everything, run

SAMPLES = Path(__file__).resolve().parent / "samples"


class Writing(ParquetCase):
    def expect_in_all_readers(self, rows):
        for table in pq.read_table("a.parquet"), pa.table(SQL.sql("from 'a.parquet'")), pl.read_parquet("a.parquet").to_arrow():
            self.assertEqual(table.column_names, list(everything(0)))
            self.expect_rows(map(as_json, table.to_pylist()), rows)
        self.assertEqual(pd.read_parquet("a.parquet")["text"].tolist(), [row["text"] for row in rows])
        self.expect_rows(self.read("everything"), rows)

    def test_all_readers_get_the_rows_with_each_compression(self):
        rows = [everything(n) for n in range(25)]
        for codec in "snappy", "zstd", "gzip", "lz4", "brotli", "none":
            self.write(rows, compression=codec, group=12)
            self.expect_in_all_readers(rows)
            footer = pq.read_metadata("a.parquet")
            self.assertEqual(footer.num_row_groups, 3)
            self.assertIn(codec.replace("none", "uncompressed"), footer.row_group(0).column(0).compression.lower())

    def test_all_readers_get_each_digit_of_a_decimal(self):
        values = [Decimal("9999999999999999.99"), None, Decimal("-0.07")]
        self.column(values, pa.decimal128(30, 4))
        self.assertEqual(run("decimals").returncode, 0)
        for table in pq.read_table("b.parquet"), pa.table(SQL.sql("from 'b.parquet'")), pl.read_parquet("b.parquet").to_arrow():
            self.assertEqual((table["v"].type, table["v"].to_pylist()), (pa.decimal128(18, 2), values))

    def test_a_column_with_many_values_outgrows_its_dictionary(self):
        rows = [everything(n) | {"text": str(n).rjust(n % 300)} for n in range(5000)]
        self.write(rows, group=5000)
        self.expect_in_all_readers(rows)

    def test_a_column_that_is_also_a_folder_stays_in_the_file(self):
        rows = [everything(n) for n in range(25)]
        self.write(rows, "text=a/a.parquet", group=12)
        Path("text=a/a.parquet").rename("a.parquet")
        self.expect_in_all_readers(rows)

    def test_the_bounds_of_windows_have_a_unit_that_spark_accepts(self):
        for keeps, time, units, values, warns in [("default", 2000, ["us", "us", "ns"], [0, 2, 2000], False),
                                                  ("default", -1, ["us", "us", "ns"], [0, -1, -1], True),
                                                  ("false", 2999, ["us"] * 3, [0, 2, 2], False),
                                                  ("true", 2999, ["ns"] * 3, [0, 2999, 2999], False)]:
            done = run("window", time, keeps, text=False)
            Path("a.parquet").write_bytes(done.stdout)
            times = pq.read_table("a.parquet").columns[:3]
            self.assertEqual([column.type.unit for column in times], units)
            self.assertEqual([column[0].value for column in times], values)
            self.assertEqual(b"keep_nanoseconds" in done.stderr, warns)
            self.assertIn(b"parquet 1 {start:time*1ns,end:time*1ns,key:time*1ns,value:[u8],revision:u64}", done.stderr)
            self.assertEqual(SQL.sql("select value from 'a.parquet'").fetchall()[0][0], [0, 255] if keeps == "default" else b"\0\xff")
            self.assertEqual([reader.read_parquet("a.parquet").shape for reader in (pd, pl)], [(1, 5)] * 2)

    def test_an_empty_stream_gives_a_file_with_columns(self):
        self.write([])
        self.expect_in_all_readers([])
        self.assertEqual([field.name for field in pq.read_schema("a.parquet") if field.nullable], ["maybe", "best", "grid"])

    def test_a_row_that_parquet_cannot_store_fails_alone(self):
        errors = self.write([everything(n) for n in (1, -1, -2, -3, 2)])
        for error, text in zip(errors, ["'items.name' is not UTF-8", "'date' is 2026-02-30", "'second' is "], strict=True):
            self.assertIn(text, error)
        self.expect_in_all_readers([everything(1), everything(2)])

    def test_invalid_options_and_types_are_refused(self):
        self.assertIn("not 'zip'", run("write", "a", "zip", 1, input="").stderr)
        self.assertIn("row_group_rows", run("write", "a", "zstd", 0, input="").stderr)
        self.assertIn("compressed inside", run("write", "a.parquet.gz", "zstd", 1, input="").stderr)
        self.assertIn("cannot contain itself", run("write_tree").stderr)
        self.assertEqual(list(Path().iterdir()), [])

    def test_rows_that_were_spooled_in_format_1_become_a_file(self):
        sample = (SAMPLES / "rows-1.bin").read_bytes()
        Path("a.parquet").write_bytes(run("unspool", 4, input=sample, text=False).stdout)
        self.expect_in_all_readers([everything(n) for n in range(4)])
        self.assertIn(b"damaged", run("unspool", 4, input=sample[:-1], text=False).stderr)

    def test_arrow_does_not_replace_the_openssl_of_the_program(self):
        self.assertIn("libcrypto", run("library_of", "EVP_MD_fetch").stdout)


if __name__ == "__main__":
    unittest.main()
