"""Builds the site of the manual, and tries its search, its sidebar and its layout in Chromium."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/integration"))
from dashboard_browser_test import Browser, wait_for  # noqa: E402

PHONE_WIDTH = 375


class Site(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        subprocess.run([sys.executable, ROOT / "docs/build.py", cls.folder], check=True)
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)
        cls.browser.open_page()
        cls.browser.call("Emulation.setDeviceMetricsOverride", width=PHONE_WIDTH, height=700, deviceScaleFactor=1, mobile=False)

    def visit(self, page):
        self.browser.call("Page.navigate", url=page.as_uri())
        wait_for(self.browser, f"location.href.endsWith('/{page.name}') && document.readyState == 'complete'", f"loading {page.name}")

    def search(self, text):
        self.visit(self.folder / "index.html")
        return self.browser.evaluate(f"""
            search.value = {json.dumps(text)};
            search.dispatchEvent(new Event('input'));
            [...found.children].map((item) => item.firstChild.textContent)""")

    def test_a_name_is_found_first_as_programs_write_it(self):
        for text, title in (("to_csv()", "to_csv"), ("penstock::run", "run"), (".map(", "map"), ("window", "window")):
            with self.subTest(text):
                self.assertEqual(self.search(text)[0], title)

    def test_members_flags_and_numbers_are_found(self):
        for text, title in (("Client::local", "Client"), ("--lifetime", "Commands and options"), ("8787", "The dashboard")):
            with self.subTest(text):
                self.assertIn(title, self.search(text))

    def test_a_search_without_a_result_says_so(self):
        self.assertEqual(self.search("<b>qqqq</b>"), ["No page has these words."])

    def test_each_page_of_the_manual_suits_a_phone(self):
        pages = sorted(self.folder.glob("docs-*.md.html"))
        self.assertTrue(pages)
        for page in pages:
            with self.subTest(page.name):
                self.visit(page)
                self.assertLessEqual(self.browser.evaluate("document.documentElement.scrollWidth"), PHONE_WIDTH)
                self.assertTrue(self.browser.evaluate("here.checkVisibility()"), "the sidebar hides the current page")
                copied = self.browser.evaluate("[...document.querySelectorAll('.code code')].map((code) => code.textContent)")
                self.assertNotRegex("\n".join(copied), r"(?m)^\$ ", "a button copies a prompt")


if __name__ == "__main__":
    unittest.main()
