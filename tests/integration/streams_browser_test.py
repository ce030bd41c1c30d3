#!/usr/bin/env python3
"""Usage: streams_browser_test.py URL [FOLDER]

Reads from the dashboard what holds up each stream of tests/integration/bottlenecks.cpp. The programs must run. Writes
screenshots into FOLDER.
"""
import pathlib
import sys
import time

from dashboard_browser_test import Browser, Failure, check_fits, check_quiet, connection_says, wait_for, write_screenshot

# For each program: the state of its stream on the page, and the nodes that may be shown as the slowest one.
EXPECTED = {
    "slow_sink": ("waits for d", ["d"]),
    "slow_function": ("waits for workers", ["c"]),
    "one_stuck": ("one element holds up the rest", ["b", "c"]),  # the functions of one task
    "last_stuck": ("stalled", ["b", "c"]),
    "slow_source": ("keeps up", [None]),
    "throws": ("keeps up", [None]),
    "idle": ("idle", [None]),
}
ROWS = """Object.fromEntries([...document.querySelectorAll('.streams tbody tr')].map((row) => [
  row.querySelector('td span').textContent,
  [row.querySelector('.state').textContent, row.querySelector('a').getAttribute('href'),
   row.lastElementChild.textContent]]))"""
SECONDS = 60


def main(url, folder=None):
    browser = Browser()
    try:
        browser.open_page()
        browser.call("Emulation.setDeviceMetricsOverride", width=1280, height=1000, deviceScaleFactor=1, mobile=False)
        browser.call("Page.navigate", url=url + "/")
        connection_says(browser, "live")
        rows = wait_for_verdicts(browser)
        if folder:
            write_screenshot(browser, pathlib.Path(folder) / "streams.png", False)
        for name, (_, slowest) in EXPECTED.items():
            check_stream(browser, name, rows[name][1], slowest)
            if folder:
                write_screenshot(browser, pathlib.Path(folder) / f"{name}.png", False)
        check_errors(browser)
        if folder:
            write_screenshot(browser, pathlib.Path(folder) / "errors.png", False)
        check_widths(browser, "#/", rows["throws"][1], browser.evaluate("location.hash"), "#/workers")
        if folder:
            write_screenshot(browser, pathlib.Path(folder) / "workers.png", False)
        check_quiet(browser, url)
    except Failure as failure:
        return f"FAILED: {failure}"
    finally:
        browser.close()
    print("the page says what holds each stream up")
    return 0


def wait_for_verdicts(browser):
    end = time.monotonic() + SECONDS
    while True:
        rows = browser.evaluate(ROWS)
        said = {name: rows.get(name, ["nothing"])[0] for name in EXPECTED}
        if said == {name: words for name, (words, _) in EXPECTED.items()} and rows["throws"][2] != "0":
            return rows
        if time.monotonic() > end:
            raise Failure(f"the page says {said}, and these rows: {rows}")
        browser.collect(0.5)


def check_stream(browser, name, address, slowest):
    browser.evaluate(f"location.hash = {address!r}")
    end = time.monotonic() + SECONDS
    while True:
        browser.collect(0.5)
        shown = browser.evaluate("""[document.querySelector('h1')?.textContent, document.querySelector('.slowest .name')?.textContent,
            document.querySelectorAll('.graph .node').length, document.querySelector('.node-errors')?.textContent]""")
        right = shown[0] == "s" and shown[1] in slowest and shown[2] == 7 and (name != "throws" or only_c_has_thrown(browser))
        if right:
            return
        if time.monotonic() > end:
            raise Failure(f"the page of {name} shows {shown}")


def only_c_has_thrown(browser):
    return has_errors(browser, "gather") and not has_errors(browser, "b") and has_errors(browser, "c")


def has_errors(browser, node):
    browser.evaluate(f"[...document.querySelectorAll('.graph .node .name')].find((one) => one.textContent === {node!r}).click()")
    browser.collect(1.5)
    return "no price for" in browser.evaluate("document.querySelector('.node-errors')?.textContent ?? ''")


def check_errors(browser):
    """All errors of one function are one entry, which leads to them."""
    browser.evaluate("document.getElementById('errors').click()")
    wait_for(browser, "document.querySelector('.alike tr:nth-child(2) a') !== null", "a list of errors")
    groups = browser.evaluate("[...document.querySelectorAll('.errors li')].map((one) => one.textContent)")
    if len(groups) != 1 or "std::out_of_range" not in groups[0] or "no price for" not in groups[0]:
        raise Failure(f"the page of errors shows {groups}")
    text = browser.evaluate("""(() => {
      const second = document.querySelector(".alike tr:nth-child(2) a");
      second.click();
      return second.textContent;
    })()""")
    wait_for(browser, f"document.querySelector('.what')?.textContent === {text!r} && "
             "document.querySelector('.story .quiet')?.textContent.includes('throws')", f"the page of the error {text!r}")


def check_widths(browser, *pages):
    for page in pages:
        browser.evaluate(f"location.hash = {page!r}")
        for width in (390, 820, 1440):
            check_fits(browser, width, 900)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
