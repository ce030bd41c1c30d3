#!/usr/bin/env python3
"""Usage: lost_workers_browser_test.py URL [FOLDER]

Finds out from the dashboard alone which task kills workers again and again: "kills_workers" of
tests/integration/bottlenecks.cpp, which must run. Writes screenshots into FOLDER.
"""
import json
import pathlib
import sys
import urllib.request

from dashboard_browser_test import Browser, Failure, check_quiet, connection_says, wait_for, write_screenshot


def main(url, folder=None):
    browser = Browser()

    def shows(selector, *texts):
        for text in texts:
            wait_for(browser, f"document.querySelector({selector!r})?.innerText.includes({text!r})",
                     f"{selector!r} showing {text!r}")

    def open_page(page, name):
        browser.evaluate(f"location.hash = {page!r}")
        browser.collect(1.5)
        if folder:
            write_screenshot(browser, pathlib.Path(folder) / f"{name}.png", False)

    try:
        browser.open_page()
        browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=1000, deviceScaleFactor=1, mobile=False)
        browser.call("Page.navigate", url=url + "/")
        connection_says(browser, "live")
        shows(".news .warn", "times while running b | c of kills_workers: signal 6 (SIGABRT)")
        open_page("#/workers", "lost_workers")
        shows(".exits", "signal 6 (SIGABRT)", "running: b | c of kills_workers", "Last lines")
        browser.evaluate("document.querySelector('.exits summary').click()")
        shows(".exits details[open] pre", "no memory for ")
        open_page("#/errors", "story")
        shows(".errors", "worker lost", "b | c of kills_workers")
        # A later task may kill more workers, because its runs on workers that have just failed are only trials.
        with urllib.request.urlopen(url + "/api/v2/errors") as answer:
            first = min(error["id"] for error in json.load(answer)["errors"])
        open_page(f"#/errors/{first}", "first_story")
        shows(".story .what", "no memory for 3")
        shows(".steps", "Submitted", "was lost while running the task")
        deaths = browser.evaluate("document.querySelectorAll('.steps .failed').length")
        if deaths != 3:
            raise Failure(f"the story of the task has {deaths} lost workers instead of 3")
        check_quiet(browser, url)
    except Failure as failure:
        return f"FAILED: {failure}"
    finally:
        browser.close()
    print("the page says which task kills workers")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
