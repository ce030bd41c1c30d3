"""from_parquet() reads the files of pyarrow, DuckDB and Polars."""

import os
import random
import unittest
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from pathlib import Path

import polars as pl
import pyarrow as pa
import pyarrow.parquet as pq
from parquet_case import SQL, ParquetCase, everything
from pyarrow.parquet import encryption

ROUNDED = "bad: is more precise than its member"
NOT_WHOLE = "bad: is not a whole number"
TOO_LARGE = "bad: out of the range"
WRONG_TYPE = ["stop: does not fit the member"]


def from_duckdb(*values):
    SQL.sql(f"copy (select unnest([{', '.join(values)}]) v) to 'a.parquet'")


class Reading(ParquetCase):
    def test_each_writer_and_compression_gives_the_same_rows(self):
        rows = [everything(n) for n in range(60)]
        self.write(rows, "ours.parquet")
        table = pq.read_table("ours.parquet")
        for number, codec in enumerate(["snappy", "zstd", "gzip", "lz4", "brotli", "uncompressed"]):
            version = number % 2 + 1
            pq.write_table(table.select(table.column_names[::-1]), "arrow", compression=codec.replace("uncompressed", "none"),
                           data_page_version=f"{version}.0", row_group_size=25, use_dictionary=number < 3)
            SQL.sql(f"copy (from 'ours.parquet') to 'duckdb' (format parquet, compression {codec}, parquet_version v{version})")
            pl.read_parquet("ours.parquet").write_parquet("polars", compression=codec)
            for path in "arrow", "duckdb", "polars":
                with self.subTest(path=path, codec=codec):
                    self.expect_rows(self.read("everything", path), rows)

    def test_a_number_is_never_narrowed_or_rounded_silently(self):
        self.column([-1, 2**31, None, 2**53 + 1])
        self.expect("int", [-1, "bad: row 2, column 'v': 2147483648 is out of", "bad: std::optional | {v: null}", TOO_LARGE])
        self.expect("uint64", [TOO_LARGE, 2**31, "bad: null", 2**53 + 1])
        self.expect("double", [-1, 2**31, "bad: null", ROUNDED])
        self.expect("double", [-1, 2**31, "bad: null", 2**53], rounds=True)
        self.column([2**32 - 1], pa.uint32())
        self.expect("int", [TOO_LARGE])
        self.column([0.5] * 5000 + [None])
        self.expect("double", [0.5] * 5000 + ["bad: row 5001"])
        self.column([0.1, 1e300, float("nan")])
        self.expect("float", [0.1, TOO_LARGE, "NaN"])
        self.expect("float", [0.1, TOO_LARGE, "NaN"], rounds=True)
        for kind in pa.float16(), pa.float32():
            self.column([1.5], kind)
            self.expect("double", [1.5])

    def test_a_bad_value_within_a_batch_fails_alone(self):
        numbers = range(-300, 300)
        texts = [str(n) * (n % 9) for n in numbers]
        for kind, values, wanted, column, bad in [
            ("int", numbers, numbers, pa.int64(), 2**31),
            ("double", [Decimal(n) / 100 for n in numbers], [n / 100 for n in numbers], pa.decimal128(18, 2), Decimal(10**18 - 1) / 100),
            ("text", texts, texts, pa.string(), None),
        ]:
            self.column([*values, bad, *values, *values], column, store_decimal_as_integer=True, row_group_size=1000)
            self.expect(kind, [*wanted, "bad: row 601,", *wanted, *wanted])

    def test_nulls_stay_in_their_rows_with_any_encoding_and_pages(self):
        dice = random.Random(1)
        # The stretches have no nulls, few nulls, only nulls and many nulls. Each is longer than a page.
        present = [dice.random() >= share for share in (0, 0.01, 1, 0.5, 0) for _ in range(2100)]
        numbers = range(-5000, 5500)
        texts = [str(n)[: n % 3] * (n % 11) for n in numbers]
        for kind, values, column, encodings in [
            ("count", numbers, pa.int32(), ["DELTA_BINARY_PACKED"]),
            ("count", numbers, pa.int64(), ["BYTE_STREAM_SPLIT"]),
            ("count", numbers, pa.float32(), []),
            ("count", numbers, pa.float64(), ["BYTE_STREAM_SPLIT"]),
            ("string", texts, pa.string(), ["DELTA_LENGTH_BYTE_ARRAY", "DELTA_BYTE_ARRAY"]),
            ("string", [""] * len(texts), pa.large_string(), []),
        ]:
            for number, encoding in enumerate([None, "PLAIN", *encodings]):
                options = {"use_dictionary": not encoding, "column_encoding": encoding, "dictionary_pagesize_limit": 3000,
                           "data_page_size": 500, "write_batch_size": 333, "data_page_version": f"{number % 2 + 1}.0"}
                with self.subTest(column=column, encoding=encoding):
                    wanted = [value if is_present else None for value, is_present in zip(values, present, strict=True)]
                    self.column(wanted, column, **options)
                    self.expect(kind, wanted)
                    pq.write_table(pa.table({"v": values}, pa.schema([pa.field("v", column, nullable=False)])), "a.parquet", **options)
                    self.expect(kind, values)

    def test_a_row_has_no_values_of_earlier_rows(self):
        rows = [everything(n) for n in random.Random(1).sample(range(3000), 3000)]
        self.write(rows)
        self.expect_rows(self.read("everything"), rows)

    def test_decimals_keep_their_digits(self):
        values = [Decimal("19.99"), Decimal("-0.07"), Decimal("0.00")]
        writers = [lambda kind=kind: self.column(values, kind(9, 2)) for kind in (pa.decimal32, pa.decimal64, pa.decimal128, pa.decimal256)]
        writers += [lambda kind=kind: self.column(values, kind, store_decimal_as_integer=True)
                    for kind in (pa.decimal32(9, 2), pa.decimal64(9, 2), pa.decimal128(9, 2), pa.decimal128(18, 2), pa.decimal256(18, 2))]
        writers += [lambda size=size: from_duckdb(*(f"({v})::decimal({size}, 2)" for v in values)) for size in (4, 18, 38)]
        for write in *writers, lambda: pl.DataFrame({"v": values}).write_parquet("a.parquet"):
            write()
            self.expect("double", [19.99, -0.07, 0])
            self.expect("float", [19.99, -0.07, 0])
            self.expect("cents", [19.99, -0.07, 0])
            self.expect("string", ["19.99", "-0.07", "0.00"])
            self.expect("int", [NOT_WHOLE, NOT_WHOLE, 0])
        self.column([Decimal("19.99"), Decimal("1.000000000000000001")], pa.decimal128(38, 18))
        self.expect("double", [19.99, ROUNDED])
        self.expect("double", [19.99, 1], rounds=True)
        self.expect("cents", [19.99, "bad: 1.000000000000000001"])
        self.column([Decimal("0.01"), Decimal(10**16)], pa.decimal128(38, 2))
        self.expect("cents", [0.01, "bad: 10000000000000000"])
        self.column([2**64 - 1, 2**64, -1], pa.decimal128(38, 0))
        self.expect("uint64", [2**64 - 1, TOO_LARGE, TOO_LARGE])

    def test_timestamps_of_each_unit_and_zone_are_the_same_instant(self):
        for power, unit in enumerate(["s", "ms", "us", "ns"]):
            for zone in None, "UTC", "Europe/Berlin":
                self.column([-(1000**power)], pa.timestamp(unit, zone))
                self.expect("nanos", ["1969-12-31T23:59:59Z"])
                self.expect("seconds", ["1969-12-31T23:59:59Z"])
        for kind in "timestamp", "timestamp_s", "timestamp_ms", "timestamp_ns", "timestamptz":
            from_duckdb(f"'2026-03-04 10:20:30+00'::{kind}")
            self.expect("nanos", ["2026-03-04T10:20:30Z"])
        pl.DataFrame({"v": pl.Series([datetime(2026, 3, 4, 1)]).dt.replace_time_zone("Europe/Berlin")}).write_parquet("a.parquet")
        self.expect("date", ["2026-03-04"])
        for kind in pa.date32(), pa.date64():
            self.column([date(1969, 3, 4)], kind)
            self.expect("seconds", ["1969-03-04T00:00:00Z"])

    def test_a_time_is_never_cut_or_wrapped_silently(self):
        for as_spark in False, True:
            self.column([datetime(1969, 12, 31, 23, 59, 59, 1), datetime(9999, 12, 31)], use_deprecated_int96_timestamps=as_spark)
            self.expect("nanos", ["1969-12-31T23:59:59.000001Z", "bad: 9999-12-31T00:00:00Z is out of the range"])
            self.expect("seconds", ["1969-12-31T23:59:59Z", "9999-12-31T00:00:00Z"])
            self.expect("date", ["1969-12-31", "9999-12-31"], rounds=True)
            self.column([1], pa.timestamp("ns"), use_deprecated_int96_timestamps=as_spark)
            self.expect("nanos", ["1970-01-01T00:00:00.000000001Z"])
        from_duckdb("'infinity'::date")
        self.expect("date", [TOO_LARGE])

    def test_durations_and_times_of_day_are_converted_to_the_unit_of_the_member(self):
        for values in [timedelta(seconds=2), timedelta(microseconds=1)], [time(0, 0, 2), time(0, 0, 0, 1)]:
            self.column(values)
            self.expect("wait", [2000, ROUNDED])
            pl.DataFrame({"v": values}).write_parquet("a.parquet")
            self.expect("wait", [2000, ROUNDED])
            self.expect("uint64", WRONG_TYPE)
        from_duckdb("interval '1 day 2 seconds'", "interval '1 month'")
        self.expect("wait", [86_402_000, "bad: no fixed length"])
        self.expect("string", ["stop: its type interval"])

    def test_each_kind_of_string_and_dictionary_is_a_string_or_an_enum(self):
        values = ["partly paid", None, "open", "", "a text that is too long for a view"]
        kinds = pa.string(), pa.large_string(), pa.string_view(), pa.binary(), pa.json_(), pa.dictionary(pa.int8(), pa.string())
        writers = [lambda kind=kind: self.column(values, kind, row_group_size=2) for kind in kinds]
        writers += [lambda kind=kind: pl.DataFrame({"v": pl.Series(values, dtype=kind)}).write_parquet("a.parquet")
                    for kind in (pl.String, pl.Categorical, pl.Enum([v for v in values if v is not None]))]
        for write in writers:
            write()
            self.expect("string", values)
            self.expect("enum", [1, "bad: null", 0, "bad: empty", "bad: enum"])
        many = [str(n * n % 5003) for n in range(10_000)]
        self.column(many, pa.dictionary(pa.int32(), pa.string()))
        self.expect("string", many)
        self.column(pa.array([7, 7]).dictionary_encode())
        self.expect("int", [7, 7])
        from_duckdb("'open'::enum('x', 'open')")
        self.expect("enum", [0])
        self.column(['{"a": [1]}', None, "{"])
        self.expect("json", [{"a": [1]}, None, "bad: is not valid JSON"])
        from_duckdb("'f0112233-4455-6677-8899-aabbccddeeff'::uuid")
        self.expect("string", ["f0112233-4455-6677-8899-aabbccddeeff"])
        self.column([b"ab", b"\0\xff"], pa.binary(2))
        self.expect("bytes", [[97, 98], [0, 255]])

    def test_each_kind_of_list_is_a_container_or_an_array(self):
        for kind in pa.list_, pa.large_list, pa.list_view, pa.large_list_view, lambda item: pa.list_(item, 2):
            self.column([[1, 2], [3, None], [5, 6]], kind(pa.int64()))
            self.expect("bytes", [[1, 2], "bad: column 'v[]': null", [5, 6]])
            self.expect("array", [[1, 2], "bad: {v: [3, null]}", [5, 6]])
        self.column([[], None])
        self.expect("items", [[], "bad: null"])
        self.expect("array", ["bad: a list of 0 items", "bad: null"])
        self.column([None])
        self.expect("string", [None])
        self.expect("int", ["bad: null"])

    def test_other_columns_are_not_even_read(self):
        item = {"unused": "MARK", "Price": 1.5, "more": ["MARK"], "NAME": "tea"}
        wanted = {"name": "tea", "price": 1.5}
        as_map = pa.array([[("k", item)]], pa.map_(pa.string(), pa.scalar(item).type))
        for kind, values, expected in ("items", [[item]], [wanted]), ("map", as_map, {"k": wanted}):
            pq.write_table(pa.table({"other": ["MARK"], "v": values}), "a.parquet", compression="none", write_page_checksum=True)
            Path("a.parquet").write_bytes(Path("a.parquet").read_bytes().replace(b"MARK", b"LOST"))
            self.expect(kind, [expected])

    def test_a_wrong_type_or_a_missing_column_is_one_error(self):
        for values, kind in ([True], "int"), ([b"1"], "int"), ([time(1)], "string"), ([1], "seconds"), ([[1]], "int"), ([1], "items"):
            self.column(values * 3)
            self.expect(kind, WRONG_TYPE)
        self.expect("sale", ["stop: 'a.parquet'): column 'id': it is missing. The columns are 'v'"])
        self.column([[{"price": 1.0}]])
        self.expect("items", ["stop: column 'v[].name': it is missing"])
        self.column([[{"name": "tea"}]])
        self.expect("items", [[{"name": "tea", "price": None}]])
        pq.write_table(pa.table({"V": [1], "v_": [2]}), "a.parquet")
        self.expect("int", ["stop: ambiguous"])
        pq.write_table(pa.table({"children": [[{"children": []}]]}), "a.parquet")
        self.expect("string", ["stop: no member of the struct has a column"])
        self.assertEqual(self.read("tree"), [{"children": [{"children": []}]}])

    def test_values_decide_whether_a_column_fits(self):
        self.column([4.0, None, float("nan"), 1234567.5, 1e10])
        self.expect("count", [4, None, None, "bad: 1234567.5 is not a whole number", TOO_LARGE])
        self.column([2.0**60])
        self.expect("uint64", [TOO_LARGE])  # its last digits are lost
        self.column([Decimal("12.000"), Decimal("1.234")])
        self.expect("int", [12, NOT_WHOLE])
        self.column(["4", "", "N/A", "x", "1,234"])
        self.expect("count", [4, None, None, "bad: not a number", "bad: ambiguous"])
        self.column(["2026-03-04 10:20:30+01:00", "03/04/2026"])
        self.expect("seconds", ["2026-03-04T09:20:30Z", "bad: date_order"])
        self.column([20260304])
        self.expect("string", ["20260304"])
        self.expect("date", ["2026-03-04"])

    def test_a_string_takes_numbers_bools_and_times(self):
        for kind in pa.float32(), pa.float64():
            self.column([4.0, 0.1, None, float("nan")], kind)
            self.expect("string", ["4", "0.1", None, None])
        for value, text in (True, "true"), (date(1969, 3, 4), "1969-03-04"), (datetime(2026, 3, 4, 1), "2026-03-04T01:00:00"):
            self.column([value])
            self.expect("string", [text])
        for as_spark in False, True:
            self.column([datetime(2026, 3, 4, 1, 2, 3, 4, UTC)], use_deprecated_int96_timestamps=as_spark)
            self.expect("string", ["2026-03-04T01:02:03.000004Z"])

    def test_a_column_without_values_fits_any_optional(self):
        for has_statistics in True, False:
            for kind in pa.float64(), pa.bool_(), pa.timestamp("ns"), pa.time64("us"):
                self.column([None] * 2, kind, write_statistics=has_statistics, use_deprecated_int96_timestamps=True)
                self.expect("string", [None] * 2)
                self.expect("items", ["bad: null"] * 2)
            self.column([[]], pa.list_(pa.float64()), write_statistics=has_statistics)
            self.expect("items", [[]])
            self.column([None] * 3999 + [time(1)], write_statistics=has_statistics, row_group_size=2000)
            self.expect("string", WRONG_TYPE)

    def test_a_file_without_rows_fits_any_struct(self):
        for write in Path("a.parquet").touch, lambda: pq.write_table(pa.table({}), "a.parquet"), lambda: self.column([], pa.bool_()):
            write()
            self.expect("sale", [])
            self.expect("int", [], skipped=1)

    def test_only_times_without_a_zone_are_in_the_option_time_zone(self):
        for value in datetime(1970, 1, 2), date(1970, 1, 2), "1970-01-02 00:00", datetime(1970, 1, 1, 23, tzinfo=UTC), 82_800, 82_800.0:
            self.column([value])
            self.expect("berlin", ["1970-01-01T23:00:00Z"])
        self.column([datetime(2026, 3, 29, 2, 30)])
        self.expect("berlin", ["bad: 2026-03-29T02:30:00 does not exist"])

    def test_the_timestamps_of_spark_may_be_nested(self):
        kind = pa.map_(pa.string(), pa.struct({"n": pa.int32(), "time": pa.timestamp("us")}))
        years = range(5000, 10_000)
        self.column([[("k", (n, datetime(n, 1, 1)))] * (n % 2) for n in years], kind, use_deprecated_int96_timestamps=True)
        self.expect("times", [{"k": [n, f"{n}-01-01T00:00:00Z"]} if n % 2 else {} for n in years])

    @unittest.skipIf("LSAN_OPTIONS" in os.environ, "sanitizers keep freed memory")
    def test_long_texts_get_small_batches(self):
        texts = pa.DictionaryArray.from_arrays([0] * 100 + [1] * 2000 + [0], ["short", "x" * 100_000])
        pq.write_table(pa.table({"v": texts}), "arrow", store_schema=False)
        pq.write_table(pa.table({"v": texts}), "plain", store_schema=False, use_dictionary=False, write_batch_size=10, compression="zstd")
        SQL.sql("copy (from read_parquet('arrow')) to 'duckdb' (format parquet)")
        self.column(["short"])
        peaks = []
        for path, skipped in ("a.parquet", 0), ("arrow", 2100), ("plain", 2100), ("duckdb", 2100):
            self.expect("string", ["short"], path=path, skipped=skipped)
            peaks.append(int(Path(f"/proc/{self.reader.pid}/status").read_text().split("VmHWM:")[1].split()[0]))
        self.assertLess(peaks[-1] - peaks[0], 80_000, peaks)  # in KiB, of 200 MB

    def test_a_footer_may_lack_the_number_of_rows(self):
        self.column(range(45), row_group_size=25)
        before, _, after = Path("a.parquet").read_bytes().rpartition(bytes([0x16, 2 * 45, 0x19]))
        for total, expected in (0, range(45)), (44, ["stop: do not add up"]):
            Path("a.parquet").write_bytes(before + bytes([0x16, 2 * total, 0x19]) + after)
            self.expect("int", expected)

    def test_an_encrypted_file_is_not_called_damaged(self):
        class Keys(encryption.KmsClient):
            def wrap_key(self, key, _name):
                return key.hex()

        for is_plain in False, True:
            wanted = encryption.EncryptionConfiguration("a", column_keys={"b": ["v"]}, plaintext_footer=is_plain)
            factory = encryption.CryptoFactory(lambda _: Keys())
            self.column([1], encryption_properties=factory.file_encryption_properties(encryption.KmsConnectionConfig(), wanted))
            self.expect("int", ["stop: the file is encrypted"])

    def test_reading_continues_at_any_row(self):
        table = pa.table({"v": range(10_000)})
        with pq.ParquetWriter("a.parquet", table.schema) as writer:
            for part in table[:0], table[:9000], table[:0], table[9000:], table[:0]:
                writer.write_table(part)
        for skipped in 0, 4096, 8999, 9000, 9001, 10_000, 10_001:
            self.expect("int", range(skipped, 10_000), skipped=skipped)

    @unittest.skipIf("LSAN_OPTIONS" in os.environ, "sanitizers keep freed memory")
    def test_the_memory_does_not_grow_with_the_file(self):
        table = pa.table({"v": ["x" * 10_000] * 100})
        peaks = []
        for groups in 4, 40:
            pq.write_table(pa.concat_tables([table] * groups), "a.parquet", row_group_size=100, compression="none",
                           use_dictionary=False)
            self.assertEqual(len(self.read("string")), 100 * groups)
            peaks.append(int(Path(f"/proc/{self.reader.pid}/status").read_text().split("VmHWM:")[1].split()[0]))
        self.assertLess(peaks[1] - peaks[0], 15_000)  # in KiB, of a file of 40 MB

    def test_a_truncated_or_damaged_file_is_named(self):
        rows = [everything(n) for n in range(12)]
        self.write(rows, compression="none", group=6)
        good = Path("a.parquet").read_bytes()
        for content in *(good[:size] for size in range(1, len(good), 301)), good[:-1], b"id,name\n1,tea\n":
            Path("a.parquet").write_bytes(content)
            self.expect("everything", ["stop: 'a.parquet'): the file is damaged, incomplete or not Parquet"])
        Path("a.parquet").write_bytes(good.replace(b"item 5", b"item 9"))
        self.assertRegex(self.read("everything")[-1], "^stop: .*a.parquet.*damaged.*checksum")

    def test_no_changed_byte_crashes_the_program_or_drops_rows_silently(self):
        self.write([everything(n) for n in range(12)])
        table = pq.read_table("a.parquet")
        table = table.set_column(7, "text", table["text"].dictionary_encode())
        pq.write_table(table, "a.parquet", compression="none", write_statistics=False)
        good = Path("a.parquet").read_bytes()
        dice = random.Random(1)
        for _ in range(600):
            content = bytearray(good)
            content[dice.randrange(len(good))] ^= 1 << dice.randrange(8)
            Path("a.parquet").write_bytes(content)
            rows = self.read("everything")
            self.assertTrue(len(rows) == 12 or rows[-1].startswith("stop: from_parquet('a.parquet')"), rows)


if __name__ == "__main__":
    unittest.main()
