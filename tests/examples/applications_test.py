#!/usr/bin/env python3
"""Runs the applications: applications_test.py trips|primes|sales|web_log|images|embed PROGRAM [MODEL_FOLDER]"""

import collections
import csv
import json
import math
import os
import pathlib
import random
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
from cluster_test import descendants, wait_until


def lines_of(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


def trips(program, folder):
    rng = random.Random(1)
    rows, expected = ["Taxi trips", "Pickup;Passengers;Fare;Tip;Pickup Borough"], collections.defaultdict(list)
    for second in range(0, 3000):
        borough, fare = rng.choice(["Bronx", "Queens", "=Manhattan"]), rng.randrange(400) / 4
        rows.append(f"23.03.2019 20:{second // 60:02}:{second % 60:02};1;{str(fare).replace('.', ',')};1;{borough}")
        expected[f"2019-03-23T20:{second // 60:02}:00Z", borough.replace("=", "'=")].append(fare + 1)
    rows[2:] = rng.sample(rows[2:], k=len(rows) - 2)
    rows[500:500] = ["23.03.2019 20:08:17;1;free;0;Bronx", "23.03.2019 20:08:17;1;5;0;", "23.03.2219 19:00:00;1;5;0;Bronx"]
    (folder / "in.csv").write_text("\r\n".join(rows))
    subprocess.run([program, "in.csv", "out.csv", "bad.jsonl"], cwd=folder, check=True, timeout=120)
    totals = {(row["minute"], row["borough"]): (int(row["trips"]), float(row["income"]))
              for row in csv.DictReader((folder / "out.csv").read_text().splitlines())}
    assert totals == {key: (len(fares), sum(fares)) for key, fares in expected.items()}, totals
    letters = {letter["node"]: letter["element"] for letter in lines_of(folder / "bad.jsonl")}
    assert letters == {"trips": rows[500],
                       "gather": {"pickup": "2019-03-23T20:08:17Z", "fare": 5, "tip": 0, "pickup_borough": ""},
                       "event_time": {"pickup": "2219-03-23T19:00:00Z", "fare": 5, "tip": 0, "pickup_borough": "Bronx"}}, letters


def check_readme(program, folder, source):
    """Runs the commands below a program of the README, and compares their output. The built program stands in for run.sh."""
    root = pathlib.Path(__file__).resolve().parents[2]
    (folder / "examples/in").mkdir(parents=True)
    shutil.copy(root / "examples/in/1.csv", folder / "examples/in")
    (folder / "run.sh").symlink_to(pathlib.Path(program).resolve())
    blocks = re.findall(r"```console\n(.*?)```", (root / "README.md").read_text(), re.S)
    lines = next(block for block in blocks if re.search(rf"run\.sh \S*{source}", block)).splitlines()
    commands = [line[2:] for line in lines if line.startswith("$ ")]
    printed = subprocess.check_output(["sh", "-ec", "\n".join(commands)], cwd=folder, text=True, timeout=120)
    assert printed.splitlines() == [line for line in lines if not line.startswith("$ ")], printed


def primes(program, folder):
    check_readme(program, folder, "primes.cpp")


def sales(program, folder):
    """Runs the second program of the README. Its second run has more files, and is killed when it has written new rows."""
    check_readme(program, folder / "clone", "sales.cpp")
    rng = random.Random(1)
    expected, output = collections.Counter(), folder / "income.csv"
    (folder / "in").mkdir()

    def add_day(day):
        rows = ["time,shop,price"]
        for second in range(0, 86_400, 20):
            hour, shop, price = f"2026-03-{day:02}T{second // 3600:02}", rng.choice(["Graz", "Linz"]), rng.randrange(400) / 4
            rows.append(f"{hour}:{second // 60 % 60:02}:{second % 60:02}Z,{shop},{price}")
            expected[f"{hour}:00:00Z", shop] += price
        (folder / f"in/{day:02}.csv").write_text("\n".join(rows) + "\n")

    add_day(1)
    subprocess.run([program], cwd=folder, check=True, timeout=120)
    size = output.stat().st_size
    for day in range(2, 20):
        add_day(day)
    with subprocess.Popen([program], cwd=folder) as process:
        wait_until(lambda: output.stat().st_size > size, "new rows")
        process.kill()
    subprocess.run([program], cwd=folder, check=True, timeout=120)
    written = [((row["start"], row["key"]), float(row["value"])) for row in csv.DictReader(output.read_text().splitlines())]
    assert sorted(written) == sorted(expected.items()), written

    rows = [row for day in range(1, 15) for row in (folder / f"in/{day:02}.csv").read_text().splitlines()[1:]]
    shuffled = rng.sample(rows, len(rows))
    layouts = {"shops": {shop: [row for row in rows if shop in row] for shop in ["Graz", "Linz"]},
               "numbers": {day: [row for row in rows if row.startswith(f"2026-03-{day:02}")] for day in range(1, 15)},
               "newest first": {"export": rows[::-1]},
               "shuffled": {f"part-{part:05}": shuffled[part::8] for part in range(8)}}
    for name, files in layouts.items():
        (folder / name / "in").mkdir(parents=True)
        for file, own in files.items():
            (folder / name / f"in/{file}.csv").write_text("\n".join(["time,shop,price", *own, ""]))
        subprocess.run([program], cwd=folder / name, check=True, timeout=120)
        assert (folder / name / "income.csv").read_text().splitlines() == output.read_text().splitlines()[:1 + 14 * 48], name


def web_log(program, folder):
    """Kills or stops the program after each part of the log, which is rotated in between."""
    rng = random.Random(1)
    start, log, rows = 1_767_225_600, folder / "access.log", folder / "minutes.csv"
    expected = collections.defaultdict(list)
    for part, ending in enumerate([signal.SIGKILL, signal.SIGINT, signal.SIGKILL, signal.SIGTERM]):
        lines = []
        for second in range(150 * part, 150 * (part + 1)):
            url, seconds = rng.choice(["/home", "/cart"]), rng.randrange(1000) / 8
            lines.append(f"{start + second} {url} {seconds}")
            expected[second // 60, url].append(seconds)
        lines[100:100] = [f"garbage {part}", f"{start - 1} /late {part}"]
        if part == 2:
            log.rename(folder / "access.log.1")
        with log.open("a") as file:
            file.write("".join(line + "\n" for line in lines))
        closed = (150 * (part + 1) - 11) // 60
        with subprocess.Popen([program], cwd=folder) as process:
            wait_until(lambda count=closed: rows.exists() and rows.read_text().count("\n") == 1 + 2 * count, "the rows")
            process.send_signal(ending)
            assert process.wait(timeout=60) == (-9 if ending == signal.SIGKILL else 0)
    written = [(row["minute"], row["url"], int(row["count"]), round(float(row["p95"]), 6))
               for row in csv.DictReader(rows.read_text().splitlines())]
    assert written == [(f"2026-01-01T00:{minute:02}:00Z", url, len(times),
                        round(statistics.quantiles(times, n=20, method="inclusive")[-1], 6))
                       for (minute, url), times in sorted(expected.items()) if minute < closed], written
    assert [letter["element"] for letter in lines_of(folder / "bad.jsonl")] == [f"garbage {part}" for part in range(4)]
    assert [hit["seconds"] for hit in lines_of(folder / "late.jsonl")] == [0, 1, 2, 3]


def images(program, folder):
    result = subprocess.run([program, "4", "2"], cwd=folder, capture_output=True, text=True, timeout=120, check=False)
    assert [line.split()[0] for line in result.stdout.splitlines()] == ["0", "1", "3"], result
    assert '[1280 x 720]' in result.stdout and '"camera":"gate"' in result.stdout and result.returncode == 1, result
    source = (pathlib.Path(__file__).parents[2] / "examples/images.cpp").read_text()
    line = source[:source.index("calibration->gain")].count("\n") + 1
    assert f"images.cpp:{line}" in result.stderr, result.stderr
    assert any(text in result.stderr for text in ("Crash in measure: null pointer", "Sanitizer", "runtime error")), result


def embed(program, folder, model):
    """Compares a run in which a worker is killed with an undisturbed one."""
    rng = random.Random(1)
    words = "the a small old dog cat train market rain sleeps runs falls opens in near house city morning".split()
    texts = ["a dog runs in the park", "a puppy plays in the garden", "the central bank raises interest rates"]
    texts += [" ".join(rng.choices(words, k=rng.randint(3, 30))) for _ in range(2997)]
    lines = [json.dumps({"id": str(n), "text": text}) for n, text in enumerate(texts)]
    lines[1000:1000] = ['{"id": "cut', json.dumps({"id": "long", "text": "dog " * 600})]
    (folder / "in.jsonl").write_text("\n".join(lines))

    def run(name, kills):
        output, bad = folder / f"{name}.jsonl", folder / f"{name}.bad"
        with subprocess.Popen([program, model, folder / "in.jsonl", output, bad], stderr=subprocess.PIPE, text=True) as process:
            wait_until(lambda: output.exists() and output.stat().st_size > 1_000_000, "results")
            workers = descendants(process.pid)
            if kills:
                os.kill(workers[0], signal.SIGKILL)
            log = process.communicate(timeout=600)[1]
        assert process.returncode == 0 and log.count("model loaded") == len(workers) + kills, log
        letters = lines_of(bad)
        assert [letter["node"] for letter in letters] == ["from_jsonl", "map_batches"], letters
        assert letters[0]["line"] == 1001 and letters[1]["element"]["id"] == "long", letters
        results = lines_of(output)
        assert [result["id"] for result in results] == [str(n) for n in range(len(texts))]
        return [result["vector"] for result in results]

    def similarity(a, b):
        return sum(x * y for x, y in zip(a, b, strict=True)) / math.hypot(*a) / math.hypot(*b)

    calm, disturbed = run("calm", False), run("disturbed", True)
    assert all(len(a) == 384 and similarity(a, b) > 0.9999 for a, b in zip(calm, disturbed, strict=True))
    assert similarity(calm[0], calm[1]) > similarity(calm[0], calm[2]) + 0.2
    print(f"{len(calm)} texts have the same embeddings although a worker was killed, and 2 bad lines were set aside")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        examples = {"trips": trips, "primes": primes, "sales": sales, "images": images, "web_log": web_log, "embed": embed}
        examples[sys.argv[1]](sys.argv[2], pathlib.Path(scratch), *sys.argv[3:])
