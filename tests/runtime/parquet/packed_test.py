"""Other programs read the files in which a sink has joined its own rows with rows that workers have compressed."""

import json
import unittest
import zlib
from pathlib import Path

import pandas as pd
import polars as pl
import pyarrow.parquet as pq
from parquet_case import SQL, ParquetCase, as_json, everything, run

# The last text is too long for the statistics and for a dictionary.
ROWS = [everything(n) for n in range(799)] + [everything(799) | {"text": "z" * 200_000}]
IDS = list(range(len(ROWS)))
ORDERS = ("add", "pack", "pack", "add"), ("pack", "add", "add", "pack"), ("pack",) * 4


def statistics(path):
    footer = pq.read_metadata(path)
    columns = [footer.row_group(g).column(c) for g in range(footer.num_row_groups) for c in range(footer.num_columns)]
    return [(each.statistics and each.statistics.to_dict(), each.has_dictionary_page, each.encodings) for each in columns]


class Packed(ParquetCase):
    def join(self, path, steps):
        lines = [line for n, step in enumerate(steps) for line in (*map(json.dumps, ROWS[200 * n:200 * n + 200]), step)]
        done = run("join", path, input="\n".join(lines).encode(), text=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        Path(path).write_bytes(done.stdout)
        self.assertEqual([n for n, in SQL.sql(f"select id from '{path}'").fetchall()], IDS)
        return done.stdout

    def test_row_groups_keep_their_order_dictionaries_and_statistics(self):
        self.join("local.parquet", ["add"] * 4)
        for n, steps in enumerate(ORDERS):
            path = f"{n}.parquet"
            self.join(path, steps)
            self.expect_rows(map(as_json, pq.read_table(path, page_checksum_verification=True).to_pylist()), ROWS)
            self.expect_rows(statistics(path), statistics("local.parquet"))
            self.assertTrue(pl.read_parquet(path).equals(pl.read_parquet("local.parquet")))
            self.assertEqual(list(pd.read_parquet(path, filters=[("id", ">", 250)]).id), IDS[251:])

    def test_a_gzip_file_has_one_member(self):
        plain = self.join("a.jsonl", ["add"] * 4)
        for n, steps in enumerate(ORDERS):
            self.assertTrue(zlib.decompress(self.join(f"{n}.jsonl.gz", steps), wbits=31) == plain)

    def test_readers_get_all_frames_of_zstd(self):
        for n, steps in enumerate(ORDERS):
            self.join(f"{n}.jsonl.zst", steps)
            self.assertEqual(list(pl.read_ndjson(f"{n}.jsonl.zst", schema={"id": pl.Int64})["id"]), IDS)


if __name__ == "__main__":
    unittest.main()
