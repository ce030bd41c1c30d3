#!/usr/bin/env python3
"""Usage: pictures.py BUILD FOLDER [--all]

Runs shop.cpp on a cluster, and writes the five screenshots of the manual into FOLDER. Build the target shop first.
With --all, it writes whole pages, and also each page at the width of a phone.
"""

import json
import pathlib
import random
import sys
import threading
import time

from cluster_test import Cluster
from dashboard_browser_test import wait_for, write_screenshot
from dashboard_test import browser_at
from figures_test import get

SECONDS = 35  # of history in the charts
ROWS_PER_SECOND = {"payments": 600, "refunds": 20, "receipts": 40}


def append(folder, name, rows):
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    with open(folder / f"{name}.csv", "a") as file:
        file.write("".join(f"{now},{row}\n" for row in rows))


def feed(folder, stop):
    rng = random.Random(1)

    def row(name):
        currency = "CHF" if name == "payments" and rng.random() < 0.001 else "EUR"
        return f"customer {rng.randrange(9000)},{currency},{250 * rng.randrange(12)}"

    while not stop.wait(0.1):
        for name, rate in ROWS_PER_SECOND.items():
            append(folder, name, [row(name) for _ in range(rate // 10)])


def take_pictures(cluster, browser, data, folder, is_whole):
    def visit(page):
        browser.evaluate(f"location.hash = {page!r}")
        browser.collect(2)

    def save(name, hidden=""):
        style = f"{hidden} {{ display: none !important }}" if hidden and not is_whole else ""
        browser.evaluate(f"document.adoptedStyleSheets = [new CSSStyleSheet()]; document.adoptedStyleSheets[0].replaceSync({style!r})")
        for suffix, width in [("-phone", 390)] * is_whole + [("", 1280)]:
            browser.call("Emulation.setDeviceMetricsOverride", width=width, height=300, deviceScaleFactor=1, mobile=False)
            write_screenshot(browser, folder / f"{name}{suffix}.png", False)
        browser.evaluate("document.adoptedStyleSheets = []")

    browser.collect(SECONDS)
    save("dashboard")
    [payments] = [one for one in json.loads(get(cluster, "/api/v2/overview"))["streams"] if one["name"] == "payments"]
    visit(f"#/streams/{payments['id']}")
    save("stream", ".card:has(.graph) ~ *")
    browser.evaluate("document.querySelector('.start').click()")
    wait_for(browser, "document.querySelector('.flame [title^=check_fraud]') !== null", "the flame graph", 60)
    save("profile", ":has(> .profile) > :not(.profile)")

    append(data, "receipts", ["customer 17,CHF,1250"])  # crashes
    visit("#/errors")
    crash = "[...document.querySelectorAll('.errors li a')].find((one) => one.textContent.includes('render_receipt'))"
    wait_for(browser, f"{crash} !== undefined", "the crash", 60)
    browser.collect(5)
    browser.evaluate(f"{crash}.click()")
    save("errors", ":has(.story) ~ :has(.errors)")

    append(data, "receipts", [",EUR,500"])  # hangs
    browser.collect(12)
    visit("#/workers")
    save("workers")


def main(build, folder, *options):
    with Cluster(build) as cluster:
        data = pathlib.Path(cluster.folder.name)
        for name in ROWS_PER_SECOND:
            (data / f"{name}.csv").write_text("time,customer,currency,cents\n")
        cluster.demo_bin = cluster.build / "tests/integration/shop"
        cluster.scheduler()
        cluster.workers(3)
        cluster.wait_for_workers(3)
        cluster.start("shop", [cluster.demo_bin, cluster.address, data])
        stop = threading.Event()
        threading.Thread(target=feed, args=(data, stop)).start()
        try:
            with browser_at(cluster.dashboard) as browser:
                take_pictures(cluster, browser, data, pathlib.Path(folder), "--all" in options)
        finally:
            stop.set()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
