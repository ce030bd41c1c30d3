"""The data of each job of main.cpp, and the same job for DuckDB and Polars.

`folders` describes each folder of input. The rows get the numbers n, and each key k has `rows` consecutive ones. `order` sorts
them, and i counts the sorted rows, which are then divided among the files. pick(i, salt, n) is a random number below n.
"""
import polars as pl

c = pl.col
START = 1_767_225_600_000
DAY = 86_400_000
MACROS = """create macro pick(i, salt, n) as (hash(i::long * 64 + salt) % n::ubigint)::long;
            create macro digits(k, salt) as lpad(pick(k, salt, 10000000000000000)::text, 16, '0');
            create macro order_id(k) as k * 7919 % 1000000007"""
SHUFFLED = "hash(n)"

TYPES = dict(text=pl.String, timestamp=pl.Datetime("ms"), long=pl.Int64, double=pl.Float64)
SALE = dict(time="timestamp", shop="text", price="double")
GROUP = dict(id3="text", v1="long", v3="double")
EVENT = dict(id="text", amount="long")
ORDER = dict(time="long", id="long", shop="text", price="double")
PAYMENT = dict(time="long", order_id="long", amount="double")


def table(columns, files="in/*.csv"):
    return f"read_csv('{files}', auto_detect=false, header=true, columns={columns})"


def frame(columns, files="in/*.csv"):
    return pl.scan_csv(files, schema={name: TYPES[kind] for name, kind in columns.items()})


JOBS = {
    "sales": dict(  # A key is an hour of one of 1,000 shops. The files are in the order of time, but their rows are not.
        rows=4,
        folders={"in": dict(order="n * $files // $rows, hash(n)",
                            columns=f"""epoch_ms({START} + k // 1000 * 3600000 + pick(i, 1, 3600) * 1000) "time",
                                        'shop ' || k % 1000 shop, pick(i, 2, 20000) / 4 price""")},
        output=["timestamp", "timestamp", "text", "double", "long"],
        duckdb=f"""select hour, hour + interval 1 hour, shop, income, 0
                   from (select date_trunc('hour', time) "hour", shop, sum(price) income from {table(SALE)} group by all)""",
        polars=lambda: frame(SALE).group_by(c("time").dt.truncate("1h"), "shop").agg(c("price").sum())
        .select("time", (c("time") + pl.duration(hours=1)).alias("end"), "shop", "price", revision=0)),
    "groups": dict(
        rows=4,
        folders={"in": dict(order=SHUFFLED,
                            columns="'id' || lpad(k::text, 10, '0') id3, 1 + pick(i, 1, 5) v1, pick(i, 2, 10000) / 4 v3")},
        output=["text", "long", "double"],
        duckdb=f"select id3, sum(v1)::long, avg(v3) from {table(GROUP)} group by id3",
        polars=lambda: frame(GROUP).group_by("id3").agg(c("v1").sum(), c("v3").mean())),
    "unique": dict(
        rows=2,
        folders={"in": dict(order=SHUFFLED, columns="'e' || digits(k, 1) || '-' || digits(k, 2) id, pick(k, 3, 10000) amount")},
        output=["text", "long"],
        duckdb=f"select distinct id, amount from {table(EVENT)}",
        polars=lambda: frame(EVENT).unique("id")),
    "join": dict(
        rows=1,
        folders={"orders": dict(order="n", columns=f"""{START} + i * {DAY} // $rows "time", order_id(k) id,
                                                       'shop ' || pick(k, 1, 1000) shop, pick(k, 2, 20000) / 4 price"""),
                 "in": dict(order=SHUFFLED, columns=f"""{START + DAY} + i * {DAY} // $rows "time", order_id(k) order_id,
                                                        pick(k, 2, 20000) / 4 amount""")},
        output=["long", "text", "double", "long"],
        duckdb=f"""select id, shop, amount, p.time - o.time
                   from {table(ORDER, 'orders/*.csv')} o join {table(PAYMENT)} p on id = order_id
                   where p.time - o.time between 0 and {2 * DAY}""",
        polars=lambda: frame(ORDER, "orders/*.csv").join(frame(PAYMENT), left_on="id", right_on="order_id")
        .select("id", "shop", "amount", ms=c("time_right") - c("time")).filter(c("ms").is_between(0, 2 * DAY))),
}
