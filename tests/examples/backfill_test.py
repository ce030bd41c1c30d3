"""Kills examples/backfill.cpp while files arrive and a consumer moves finished ones away. DuckDB must find each row once.

backfill_test.py PROGRAM [ROUNDS [SEED]]
"""

import concurrent.futures
import contextlib
import datetime
import gzip
import http.server
import json
import math
import os
import pathlib
import pty
import random
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time

import duckdb

PROGRAM = os.path.abspath(sys.argv[1])
ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 12
SEED = int(sys.argv[3]) if len(sys.argv) > 3 else random.randrange(10**9)
OLD_DAYS = 3
ROWS_OF_DAY = 200
UNKNOWN_ACCOUNT = 13
FIRST_SECOND = 1_704_067_200


class Countries(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        account = int(self.path[1:])
        self.server.requests += 1
        is_down = self.server.requests % 400 >= 396
        body = f"country {account % 7}".encode()
        self.send_response(503 if is_down else 404 if account == UNKNOWN_ACCOUNT else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def log_message(self, *_):
        pass


class Service(http.server.ThreadingHTTPServer):
    request_queue_size = 64
    requests = 0


class Scene:
    def __init__(self, folder, service):
        self.folder, self.service = folder, service
        self.good, self.unknown, self.broken = [], [], 0
        self.taken = []
        self.is_over = threading.Event()
        (folder / "in").mkdir()

    def deliver(self, day, seconds=0):
        """Copies a day's file into the folder in two parts. Some of its rows belong to the day before."""
        draw = random.Random(SEED + day)
        lines = ["id,time,account,amount"]
        for i in range(ROWS_OF_DAY):
            number, account, amount = day * ROWS_OF_DAY + i, draw.randrange(100), draw.randrange(4, 20) / 4
            second = FIRST_SECOND + (day - (draw.random() < 0.02)) * 86_400 + i * 43_200 // ROWS_OF_DAY
            stamp = datetime.datetime.fromtimestamp(second, datetime.timezone.utc)
            if draw.random() < 0.01:
                amount = "much"
                self.broken += 1
            elif account == UNKNOWN_ACCOUNT:
                self.unknown.append(number)
            else:
                self.good.append((number, second, account, amount, f"country {account % 7}", f"day={stamp:%F/%H}"))
            lines.append(f"{number},{stamp:%FT%TZ},{account},{amount}")
        content = "\n".join([*lines, ""]).encode()
        name, content = (f"{day:03}.csv.gz", gzip.compress(content)) if day % 2 else (f"{day:03}.csv", content)
        with open(self.folder / "in" / name, "wb", buffering=0) as file:
            file.write(content[:len(content) // 2])
            time.sleep(seconds)
            file.write(content[len(content) // 2:])

    def take_files(self):
        for file in self.folder.glob("out/day=*/*.parquet"):
            target = self.folder / "taken" / file.parent.name / file.name
            assert not target.exists(), f"{file} was published twice"
            target.parent.mkdir(parents=True, exist_ok=True)
            file.rename(target)
            self.taken.append((target, target.read_bytes()))

    def consume(self):
        while not self.is_over.wait(0.01):
            self.take_files()

    def rows(self):
        if not self.taken:
            return []
        return duckdb.execute(
            r"""select id, epoch(time::timestamptz), account, amount, country, regexp_extract(filename, 'day=.*/\d\d'), score
                from read_parquet(?, filename = true) order by id""", [[str(file) for file, _ in self.taken]]).fetchall()

    def letters(self):
        return (self.folder / "bad.jsonl").read_text().splitlines()

    @contextlib.contextmanager
    def running(self, stderr=None):
        command = [PROGRAM, f"http://127.0.0.1:{self.service.server_port}/"]
        with subprocess.Popen(command, cwd=self.folder, stderr=stderr, env={**os.environ, "no_proxy": "*"}) as program:
            try:
                yield program
            finally:
                program.kill()


def wait_for(condition, program, pause=0.002):
    deadline = time.monotonic() + 150
    while not condition():
        assert program.poll() is None, f"the program has exited with {program.returncode}"
        assert time.monotonic() < deadline, "timed out"
        time.sleep(pause)


def kill_once(scene, threads, number, draw):
    requests, files = scene.service.requests, len(scene.taken)
    arrival = threads.submit(scene.deliver, OLD_DAYS + number, draw.uniform(0, 0.5))
    with scene.running() as program:
        moment = ("work", "shutdown", "start", "work", "publishing", "shutdown")[number % 6]
        if moment != "start":
            wait_for(lambda: scene.service.requests > requests, program)
        if moment == "publishing":
            wait_for(lambda: len(scene.taken) > files, program)
        else:
            time.sleep(draw.uniform(0, 0.5 if moment == "start" else 1.5))
        assert program.poll() is None, f"the program has exited with {program.returncode}"
        if moment == "shutdown":
            program.terminate()
            time.sleep(draw.uniform(0, 0.3))
    arrival.result()
    print(f"killed during {moment}: {scene.service.requests} requests, {len(scene.taken)} files", flush=True)


def read_terminal(terminal, screen):
    with contextlib.suppress(OSError):
        while text := os.read(terminal, 4096):
            screen.extend(text)


def finish_on_a_terminal(scene, threads):
    ours, theirs = pty.openpty()
    screen = bytearray()
    threads.submit(read_terminal, ours, screen)
    try:
        with scene.running(theirs) as program:
            wait_for(lambda: len(scene.rows()) >= len(scene.good) and b"#] 100 %" in screen, program, 0.5)
            wait_for(lambda: len(scene.letters()) >= scene.broken + len(scene.unknown), program)
            program.send_signal(signal.SIGINT)
            assert program.wait(60) == 0
    except AssertionError:
        print(screen[-2000:])
        raise
    finally:
        os.close(theirs)
    return screen


def check(scene):
    rows = scene.rows()
    found = [row[:-1] for row in rows]
    assert found == scene.good, (len(found), len(scene.good), sorted(set(found) ^ set(scene.good))[:10])
    assert all(abs(row[-1] - (math.pi - row[3]) / 2) < 0.001 for row in rows)  # the sum of sin(n x) / n
    assert all(file.read_bytes() == content for file, content in scene.taken), "a published file has changed"
    letters = scene.letters()
    assert sorted(json.loads(line)["element"]["id"] for line in letters if "unknown account" in line) == scene.unknown
    assert len(letters) == scene.broken + len(scene.unknown), letters
    print(f"{len(rows)} rows in {len(scene.taken)} files, and {len(letters)} dead letters")


def main():
    print("seed", SEED, flush=True)
    draw = random.Random(SEED)
    with tempfile.TemporaryDirectory() as folder, Service(("127.0.0.1", 0), Countries) as service:
        scene = Scene(pathlib.Path(folder), service)
        for day in range(OLD_DAYS):
            scene.deliver(day)
        with concurrent.futures.ThreadPoolExecutor(4) as threads:
            threads.submit(service.serve_forever)
            consumer = threads.submit(scene.consume)
            try:
                for number in range(ROUNDS):
                    kill_once(scene, threads, number, draw)
                screen = finish_on_a_terminal(scene, threads)
            finally:
                scene.is_over.set()
                service.shutdown()
                consumer.result()
        scene.take_files()
        check(scene)
        assert re.search(rb"\r\x1b\[K\d+ read, \d+ written, \d+ failed, 0 late in [^\r]*\r\n", screen), screen[-2000:]


main()
