#!/usr/bin/env python3
"""Tests the drawing of a stream with 40 nodes in a browser. large_graph_test.py --build DIR CASE runs a case."""

import contextlib

import cluster_test
from cluster_test import SOURCE
from dashboard_browser_test import check_fits, wait_for
from dashboard_test import browser_at, press, wait_for_count

CTRL, SHIFT = 2, 8  # the modifiers of the DevTools protocol
VIEW = """(() => {
  const [view, plane] = ['.viewport', '.plane'].map((one) => document.querySelector(one));
  return {scale: plane.getBoundingClientRect().width / view.clientWidth, left: view.scrollLeft, top: view.scrollTop, page: scrollY};
})()"""


@contextlib.contextmanager
def page_of_forty_nodes(cluster):
    cluster.demo_bin = cluster.build / "tests/integration/bottlenecks"
    cluster.scheduler()
    cluster.workers(1)
    cluster.start("forty_nodes", [cluster.demo_bin, cluster.address, "forty_nodes"])
    with browser_at(cluster.dashboard) as browser:
        wait_for_count(browser, ".streams a", 1)
        browser.evaluate("document.querySelector('.streams a').click()")
        wait_for_count(browser, ".graph .node", 40)
        yield browser


def texts(browser, selector):
    return browser.evaluate(f"[...document.querySelectorAll({selector!r})].map((one) => one.innerText)")


def node_named(name):
    return f"[...document.querySelectorAll('.graph .node')].find((one) => one.querySelector('.name').textContent === {name!r})"


def location_of(code):
    lines = (SOURCE / "tests/integration/bottlenecks.cpp").read_text(encoding="utf8").splitlines()
    [line] = [number for number, text in enumerate(lines, 1) if code in text]
    return f"bottlenecks.cpp:{line}"


def shows_forty_nodes_with_their_names_and_rates(cluster):
    with page_of_forty_nodes(cluster) as browser:
        wait_for(browser, f"Number({node_named('plot')}.querySelector('.speed').innerText) > 0", "the rate of a sink")
        assert browser.evaluate("document.querySelector('.plane').style.transform") == "scale(1)"
        assert browser.evaluate("[...document.querySelectorAll('.graph :is(.name, .speed)')].every((one) => one.offsetWidth >= one.scrollWidth && one.offsetWidth)")
        assert texts(browser, ".graph .name").count("combine_latest") == 4
        located = zip(texts(browser, ".node:has(.location) .name"), texts(browser, ".node .location"), strict=True)
        assert dict(located) == {"map": location_of("a lambda in the program"), "starmap": location_of("a lambda on the workers"),
                                 "filter": location_of("mask.filter("), "take_until": location_of(".take_until("),
                                 "accumulate": location_of(".accumulate(")}

        assert not texts(browser, ".edge.errors")
        senders = browser.evaluate("""fetch('api/v2/graphs/' + location.hash.split('/')[2]).then((answer) => answer.json())
            .then(({graph}) => graph.edges.filter((one) => one.errors).length)""")
        assert senders >= 8 and texts(browser, ".dead-letters .caption") == [f"errors of {senders} nodes"]
        browser.evaluate(node_named("bad") + ".click()")
        wait_for_count(browser, ".node.sender", senders)

        check_fits(browser, 390, 800)
        wait_for_count(browser, ".graph[data-mode=list]", 1)
        assert browser.evaluate("[...document.querySelectorAll('.together .name')].slice(-2).map((one) => one.textContent)") == ["bad", "set_aside"]
        browser.evaluate("document.querySelector('.tools > button').click()")
        wait_for_count(browser, ".plane .node", 40)
        check_fits(browser, 390, 800)

        browser.evaluate("location.hash = '#/workers'")
        wait_for(browser, f"document.body.innerText.includes('lambda at {location_of('a lambda on the workers')}')", "the lambda among the tasks")


class Hands:
    """Uses the mouse, the touch screen and the keyboard in the middle of the visible graph."""

    def __init__(self, browser):
        self.browser = browser
        browser.evaluate("document.querySelector('.viewport').scrollIntoView({behavior: 'instant'})")
        self.x, self.y = 640, 400

    def view(self):
        return self.browser.evaluate(VIEW)

    def expect(self, condition):
        wait_for(self.browser, f"(({{scale, left, top, page}}) => {condition})({VIEW})", condition)

    def mouse(self, kind, x=0, y=0, **more):
        self.browser.call("Input.dispatchMouseEvent", type=kind, x=self.x + x, y=self.y + y, **more)

    def drag(self, x, y):
        self.mouse("mousePressed", button="left", clickCount=1)
        for part in (0.5, 1):
            self.mouse("mouseMoved", x * part, y * part, button="left", buttons=1)
        self.mouse("mouseReleased", x, y, button="left", clickCount=1)

    def touch(self, *ways):
        """Each finger moves from (x0, y0) to (x1, y1)."""
        for step in range(11):
            points = [{"id": i, "x": self.x + x0 + (x1 - x0) * step / 10, "y": self.y + y0 + (y1 - y0) * step / 10}
                      for i, (x0, y0, x1, y1) in enumerate(ways)]
            self.browser.call("Input.dispatchTouchEvent", type="touchMove" if step else "touchStart", touchPoints=points)
        self.browser.call("Input.dispatchTouchEvent", type="touchEnd", touchPoints=[])


def check_mouse(browser, hands):
    page = hands.view()["page"]
    for steps in (1, 2, 3):
        hands.mouse("mouseWheel", deltaX=0, deltaY=-100, modifiers=CTRL)
        hands.expect(f"Math.abs(scale - 1.25 ** {steps}) < 0.01 && page === {page}")
    before, address = hands.view(), browser.evaluate("location.hash")
    hands.drag(-60, -40)
    hands.expect(f"Math.abs(left - {before['left'] + 60}) < 2 && Math.abs(top - {before['top'] + 40}) < 2")
    assert browser.evaluate("location.hash") == address, "a drag has selected a node"

    before = hands.view()
    browser.evaluate("window.shown = document.getElementById('uptime').textContent")
    wait_for(browser, "document.getElementById('uptime').textContent !== shown", "a refresh")
    assert hands.view() | {"page": 0} == before | {"page": 0}
    x, y, node = browser.evaluate(f"""(() => {{
      const node = {node_named('zip')};
      const {{left, top}} = node.getBoundingClientRect();
      return [left + 10, top + 10, node.dataset.node];
    }})()""")
    for kind in ("mousePressed", "mouseReleased"):
        hands.mouse(kind, x - hands.x, y - hands.y, button="left", clickCount=1)
    wait_for(browser, f"location.hash.split('/')[3] === {node!r}", "the selection of a node by a click")

    before = hands.view()
    hands.mouse("mouseWheel", deltaX=0, deltaY=50)
    hands.expect(f"page > {before['page']} && top === {before['top']}")


def check_keyboard(browser, hands):
    browser.evaluate(node_named("frames") + ".focus()")
    press(browser, "0", 48, "0")
    hands.expect("scale === 1 && left === 0 && top === 0")
    for _ in range(4):
        press(browser, "+", 187, "+")
    press(browser, "-", 189, "-")
    hands.expect("Math.abs(scale - 1.25 ** 3) < 0.01")
    left = hands.view()["left"]
    browser.call("Input.dispatchKeyEvent", type="keyDown", key="ArrowRight", windowsVirtualKeyCode=39, modifiers=SHIFT)
    hands.expect(f"left === {left + 80}")
    for _ in range(30):
        press(browser, "ArrowDown", 40)
    assert browser.evaluate("""(() => {
      const [node, view] = [document.activeElement, document.querySelector('.viewport')].map((one) => one.getBoundingClientRect());
      return document.querySelector('.viewport').scrollTop > view.height / 2 && node.top < view.bottom && node.bottom > view.top;
    })()"""), "the view has not followed the focus"
    browser.evaluate("[...document.querySelectorAll('.zoom button')].find((one) => one.textContent === 'Fit').click()")
    hands.expect("scale === 1")


def check_touch(browser, hands):
    browser.call("Emulation.setTouchEmulationEnabled", enabled=True, maxTouchPoints=2)
    page = hands.view()["page"]
    hands.touch((-100, 0, -200, 0), (100, 0, 200, 0))
    hands.expect(f"Math.abs(scale - 2) < 0.05 && page === {page}")
    before = hands.view()
    hands.touch((-100, 0, -100, -100), (100, 0, 100, -100))
    hands.expect(f"Math.abs(top - {before['top'] + 100}) < 10 && page === {page}")
    hands.touch((0, 0, -200, 0))
    hands.expect(f"Math.abs(left - {before['left'] + 200}) < 10")
    hands.touch((0, 0, 0, 200))
    hands.expect(f"page < {page}")


def zooms_and_pans_a_graph_with_mouse_touch_and_keyboard(cluster):
    with page_of_forty_nodes(cluster) as browser:
        wait_for(browser, "document.querySelector('.panel').offsetHeight > 0", "the panel of a node")
        # The cards above the graph must not move it when their texts change.
        browser.evaluate("document.querySelectorAll('#main :has(~ .card .graph)').forEach((one) => { one.style.display = 'none'; })")
        for check in (check_mouse, check_keyboard, check_touch):
            check(browser, Hands(browser))


if __name__ == "__main__":
    cluster_test.main(cluster_test.cases_of(globals()))
