#!/usr/bin/env python3
"""Finds the bad rows and the hot key of planted_rows.cpp. elements_test.py --build DIR CASE runs a case.

With PENSTOCK_SCREENSHOTS=FOLDER, it writes pictures of the pages.
"""

import json
import os
import pathlib
import time

import cluster_test
from cluster_test import wait_until
from dashboard_browser_test import check_fits, wait_for, write_screenshot
from dashboard_test import browser_at
from figures_test import ask, get

HOT_SHOP = "<img src=x onerror=alert(1)>\x1b[2J\x9b"
FIRST_ID = 2**60  # JavaScript would round it


def append_payments(cluster, lines):
    """Line 300 cannot be read, line 500 fails in in_euros(), and line 700 is late."""
    with open(pathlib.Path(cluster.folder.name) / "payments.csv", "a", encoding="utf-8") as file:
        for line in lines:
            when = time.strftime("%F %T", time.gmtime(1_700_000_000 + (0 if line == 700 else line // 10)))
            shop = HOT_SHOP if line % 10 < 7 else f"shop{line % 53}"
            row = f"{FIRST_ID + line},{when},{shop},{'CHF' if line == 500 else 'EUR'},{'free' if line == 300 else 5}"
            print("id,time,shop,currency,amount" if line == 1 else row, file=file)


def start_job(cluster, is_local, choice):
    """Returns the address of the program's own dashboard."""
    program = cluster.build / "tests/integration/planted_rows"
    append_payments(cluster, range(1, 1002))
    if not is_local:
        cluster.scheduler()
        cluster.worker("worker", app=program)
        cluster.wait_for_workers(1)
    job = cluster.start("job", [program, cluster.folder.name, "local" if is_local else cluster.address, choice])
    own = job.wait_for_log(r"own page: (http://[^/\s]+)/").group(1)
    if is_local:
        cluster.dashboard = own
    return own


def wait_for_peek(cluster, node, text):
    wait_until(lambda: text in ask(cluster, "peek", "payments", node).stdout, f"{text} in the node {node}")


def wait_for_part(browser, selector, *texts):
    for text in texts:
        wait_for(browser, f"document.querySelector({selector!r})?.innerText.includes({json.dumps(text)})", f"{text} in {selector}")


def click_on(browser, selector, text):
    found = f"[...document.querySelectorAll({selector!r})].find((one) => one.textContent.includes({text!r}))"
    wait_for(browser, f"!!{found}", f"{text} in {selector}")
    browser.evaluate(found + ".click()")


def look_at(browser, name):
    for width in 390, 1280:
        check_fits(browser, width, 1000)
        if folder := os.environ.get("PENSTOCK_SCREENSHOTS"):
            write_screenshot(browser, f"{folder}/{name}-{width}.png", False)


def find_planted_rows(cluster, is_local):
    start_job(cluster, is_local, "show")
    with browser_at(cluster.dashboard) as browser:
        click_on(browser, "nav a", "Errors")
        click_on(browser, "main li a", "payments.csv, line 500")
        wait_for_part(browser, ".node-errors", "map::at", "payments.csv, line 500")
        wait_for_part(browser, ".failed-elements", f'"id":{FIRST_ID + 500},', '"currency":"CHF"', "line 500")
        look_at(browser, "failed")
        click_on(browser, ".graph .node", "income")
        wait_for_part(browser, ".frequent-keys", "of the last 998 elements")
        wait_for_part(browser, ".frequent-keys li", "<img src=x", "70", "698")
        wait_for_part(browser, ".late-elements", f'"id":{FIRST_ID + 700},', "line 700")
        assert browser.evaluate("document.querySelector('main img') === null")
        look_at(browser, "keys")
        click_on(browser, ".graph .node", "payments")
        wait_for_part(browser, ".failed-elements", ",EUR,free", "line 300")
        wait_for_part(browser, ".good-elements", "line 1001")

        click_on(browser, ".elements label", "Pause")
        append_payments(cluster, [1002])
        wait_for_peek(cluster, "payments", "line 1002")
        browser.collect(1.5)
        assert "line 1002" not in browser.evaluate("document.body.innerText")
        click_on(browser, ".elements label", "Pause")
        wait_for_part(browser, ".good-elements", "line 1002")


def finds_a_bad_row_and_a_hot_key_in_a_browser(cluster):
    find_planted_rows(cluster, is_local=False)


def finds_a_bad_row_and_a_hot_key_without_a_cluster(cluster):
    find_planted_rows(cluster, is_local=True)


def peeks_at_elements_in_a_terminal(cluster):
    own = start_job(cluster, False, "show")
    wait_for_peek(cluster, "income", "of the last 998 elements")
    text = ask(cluster, "peek", "payments", "income").stdout
    assert "69.9 %" in text and "payments.csv, line 700" in text and "\x1b" not in text and "\x9b" not in text, text
    income = json.loads(ask(cluster, "peek", "payments", "income", "--json").stdout)
    assert (income["keys"][0]["key"], income["late"][0]["element"]["id"]) == (HOT_SHOP, FIRST_ID + 700), income
    for words, advice in (["payments", "other"], "income ("), (["payments"], "income ("), (["other", "a"], "penstock streams"):
        refused = ask(cluster, "peek", *words)
        assert refused.returncode == 2 and advice in refused.stderr, refused
    assert "onerror" not in get(cluster, "/metrics") + get(cluster, "/api/v2/overview")
    letters = (pathlib.Path(cluster.folder.name) / "bad.jsonl").read_bytes().splitlines()
    assert sorted(json.loads(letter)["line"] for letter in letters) == [300, 500], letters
    cluster.dashboard = own
    assert "Set show_elements" in ask(cluster, "peek", "payments", "income").stderr


def names_origins_but_no_elements_by_default(cluster):
    start_job(cluster, False, "hide")
    wait_until(lambda: "payments.csv, line 500" in ask(cluster, "errors").stdout, "the origin of the error")
    refused = ask(cluster, "peek", "payments", "income")
    assert refused.returncode == 2 and "Set show_elements" in refused.stderr, refused


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
