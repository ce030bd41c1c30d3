"""pyarrow, DuckDB and Polars read the files of to_parquet()."""

import unittest
from pathlib import Path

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
        self.expect_rows(self.read("everything"), rows)

    def test_all_readers_get_the_rows_with_each_compression(self):
        rows = [everything(n) for n in range(25)]
        for codec in "snappy", "zstd", "gzip", "lz4", "brotli", "none":
            self.write(rows, compression=codec, group=12)
            self.expect_in_all_readers(rows)
            footer = pq.read_metadata("a.parquet")
            self.assertEqual(footer.num_row_groups, 3)
            self.assertIn(codec.replace("none", "uncompressed"), footer.row_group(0).column(0).compression.lower())

    def test_a_column_with_many_values_outgrows_its_dictionary(self):
        rows = [everything(n) | {"text": str(n).rjust(n % 300)} for n in range(5000)]
        self.write(rows, group=5000)
        self.expect_in_all_readers(rows)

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
