#!/usr/bin/env python3
"""Usage: graph_layout_test.py DASHBOARD_PREVIEW [SEEDS]

Tests the drawing of random graphs in a real browser. The same seed always gives the same graph.
"""
import contextlib
import pathlib
import sys

from dashboard_browser_test import Browser, Server, connection_says

SEEDS_AT_ONCE = 10  # the browser must answer in time on a busy machine


def main(program, seeds="300"):
    check = pathlib.Path(__file__).with_suffix(".js").read_text(encoding="utf8")
    server = Server(program)
    try:
        with contextlib.closing(Browser()) as browser:
            browser.open_page()
            browser.call("Page.navigate", url=server.url)
            connection_says(browser, "live")
            for first in range(0, int(seeds), SEEDS_AT_ONCE):
                if fault := browser.evaluate(f"({check})({first}, {SEEDS_AT_ONCE})"):
                    return f"FAILED: {fault}"
    finally:
        server.stop()
    print(f"{seeds} graphs are drawn correctly")
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
