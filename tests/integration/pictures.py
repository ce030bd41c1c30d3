#!/usr/bin/env python3
"""Usage: pictures.py BUILD FOLDER [--all]

Writes dashboard.png and stream.png of the documents into FOLDER. With --all, it also writes the other pages, and each page
at the width of a phone.
"""

import pathlib
import sys
import time

from cluster_test import Cluster
from dashboard_browser_test import write_screenshot
from dashboard_test import browser_at
from row_counts_test import Job, start_cluster

SECONDS = 20  # of history in the charts
ONLY_THE_TOP = """document.querySelectorAll('.card:has(.graph) ~ *').forEach((one) => { one.style.display = 'none'; })"""


def main(build, folder, *options):
    with Cluster(build) as cluster:
        start_cluster(cluster, workers=2)
        jobs = [Job(cluster, shape) for shape in ("income", "copies", "blocked")]
        jobs[2].kinds["good"] = 9_999  # its sink blocks at the next id
        for job in jobs:
            job.second = time.time() - 600
            job.append(60_000)
            job.start()
        with browser_at(cluster.dashboard) as browser:
            def feed(seconds):
                for _ in range(10 * seconds):
                    for job in jobs:
                        job.append(50, seconds_per_row=(time.time() - job.second) / 50)
                    browser.collect(0.1)

            feed(SECONDS)
            pages = {"dashboard": "#/", "stream": f"#/streams/{jobs[0].stream()['id']}/{jobs[0].node('in_euros')['id']}"}
            widths = {"": 1280}
            if "--all" in options:
                pages |= {"all-workers": "#/workers", "all-errors": "#/errors", "blocked": f"#/streams/{jobs[2].stream()['id']}"}
                widths["-phone"] = 390
            for name, page in pages.items():
                browser.evaluate(f"location.hash = {page!r}")
                for suffix, width in widths.items():
                    browser.call("Emulation.setDeviceMetricsOverride", width=width, height=600, deviceScaleFactor=1, mobile=False)
                    feed(4)
                    if "--all" not in options:
                        browser.evaluate(ONLY_THE_TOP)
                    write_screenshot(browser, pathlib.Path(folder) / f"{name}{suffix}.png", False)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
