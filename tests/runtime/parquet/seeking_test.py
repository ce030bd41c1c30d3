"""A reader jumps within a row group, as workers and restarts do."""

import itertools
import random
import unittest
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from parquet_case import ParquetCase, run

ROWS = 60_000


class Seeking(ParquetCase):
    def test_columns_with_different_pages_stay_in_step(self):
        numbers = [None if n % 7 == 0 else n for n in range(ROWS)]
        texts = [f"{n:0{n % 40}}" for n in range(ROWS)]
        table = pa.table({"number": numbers, "text": texts, "list": [[n] * (n % 2) for n in range(ROWS)]})
        draw = random.Random(1)
        for version, dictionary in itertools.product(["1.0", "2.0"], [False, True]):
            pq.write_table(table, "in.parquet", row_group_size=40_000, data_page_size=2000, write_batch_size=100,
                           data_page_version=version, use_dictionary=dictionary)
            rows = [draw.randrange(1, ROWS // 100) * 100 + draw.randint(-1, 1) for _ in range(200)] + [39_999, 40_000, ROWS - 1]
            done = run("in.parquet", *map(str, rows))
            self.expect_rows(done.stdout.splitlines(),
                             [f"{numbers[n] or 'null'};{texts[n]};list<element: int64>[{n if n % 2 else ''}];" for n in rows])

    def test_the_pages_between_two_rows_are_not_decoded(self):
        path = Path("in.parquet")
        pq.write_table(pa.table({"number": range(ROWS)}), path, compression="none", write_page_checksum=True, data_page_size=2000,
                       use_dictionary=False)
        path.write_bytes(path.read_bytes().replace((20_007).to_bytes(8, "little"), bytes(8)))
        self.assertIn("CRC", run(path, "20000").stderr)
        self.assertEqual(run(path, "30000", "5", "50000").stdout.split(), ["30000;", "5;", "50000;"])


if __name__ == "__main__":
    unittest.main()
