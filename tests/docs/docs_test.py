#!/usr/bin/python3
"""docs_test.py OUT builds the documentation in the folder OUT and checks that it is complete."""

import html.parser
import importlib.util
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "docs"))
import build  # noqa: E402
import headers  # noqa: E402
import marbles  # noqa: E402

RUNTIME = ROOT / "runtime/include/penstock"
CONNECTORS = ROOT / "runtime/connectors/include/penstock/connectors"
# The pages of those members of Stream<T> that do not have a page with their name.
PAGE_OF = {"by": "totals", "total": "totals",
           "merge": "union_with", "scatter": "distributed_stream", "scatter_by": "scatter_options",
           "gather": "distributed_stream", "tumbling": "windows", "hopping": "windows", "session": "windows"}
NO_NODES = {"kafka_message", "kafka_token"}  # headers with types only
ON_STREAM = {"Element", "Stream", "emit", "async_emit", "close", "async_close", "connect", "disconnect",
             "on_error", "named", "pipe"}
problems = []


class Reader(html.parser.HTMLParser):
    """Collects the links, the anchors and the unclosed elements of a page."""

    VOID = {"meta", "link", "input", "img", "br", "hr", "line", "rect", "path"}

    def __init__(self, page):
        super().__init__()
        self.links, self.anchors, self.open, self.pictures = [], set(), [], 0
        self.feed(page.read_text())

    def handle_starttag(self, tag, attributes):
        attributes = dict(attributes)
        self.links += [attributes[name] for name in ("href", "src") if name in attributes]
        self.anchors |= {attributes["id"]} if "id" in attributes else set()
        self.pictures += attributes.get("class") == "marbles"
        if tag not in self.VOID:
            self.open.append(tag)

    def handle_endtag(self, tag):
        if tag in self.VOID:
            return
        if not self.open or self.open.pop() != tag:
            problems.append(f"a page closes <{tag}>, which is not open")


def node_headers():
    for folder in (RUNTIME / "nodes", RUNTIME / "sources", CONNECTORS):
        yield from (path for path in sorted(folder.glob("*.hpp")) if path.name != "options.hpp")


def check_every_header_has_a_page(site, pages):
    for header in node_headers():
        page = site / f"{header.stem}.html"
        if page not in pages:
            problems.append(f"{header.name} has no page")
        elif f"penstock/{header.parent.name}/{header.name}" not in page.read_text():
            problems.append(f"{page.name} is not the page of {header.name}")


def check_headers_begin_with_the_call():
    """The first line must be `s.name(args): description`. Connectors may begin with another line."""
    for header in node_headers():
        comment = headers.comment_of(header.read_text())
        call = r"\w+\.\w+(<\w+>)?\(.*" if header.parent.name == "nodes" else r"\w+(<\w+>)?\(.*"
        if not comment or not (re.match(call, comment[0]) or header.parent == CONNECTORS):
            problems.append(f"{header.name}: the first line must be `name(args): does something`")


def check_pages_have_their_sections():
    """Errors, Thread safety and Example; with Parameters and Returns before them, if there are any."""
    for header in node_headers():
        if header.stem in NO_NODES:
            continue
        found = [match[1] for line in headers.comment_of(header.read_text()) if (match := build.SECTION.match(line))]
        if missing := {"Errors", "Thread safety", "Example"} - set(found):
            problems.append(f"{header.name} has no section {', '.join(sorted(missing))}")
        if found != [name for name in build.SECTIONS if name in found]:
            problems.append(f"{header.name}: its sections must come in the order {', '.join(build.SECTIONS)}")


def check_members_of_stream_have_comments():
    """Editors show the comment directly above a declaration, so each overload needs its own."""
    for member in headers.members_of((RUNTIME / "detail/stream_class.hpp").read_text(), "Stream"):
        if not member.text.startswith(("//", "using ")):
            problems.append(f"Stream<T> has a member without a comment: {member.text}")


def check_every_marble_is_drawn(site, pages):
    for header in node_headers():
        lines = headers.comment_of(header.read_text())
        for line in lines:
            if re.match(r"^ +(in|out) +\S*-", line) and not marbles.looks_like(line):
                problems.append(f"{header.name}: this is not a valid marble line: {line}")
        wanted = any(marbles.looks_like(line) for line in lines)
        page = pages.get(site / f"{header.stem}.html")
        if page and bool(page.pictures) != wanted:
            problems.append(f"{header.name}: its marble lines are not drawn")


def check_every_node_source_and_sink_has_a_marble():
    """Nodes and sources need an `out` line. Sinks need an `in` line and a line for their external output."""
    for header in node_headers():
        lines = headers.comment_of(header.read_text())
        rows = [marbles.parse(line) for line in lines if marbles.looks_like(line)]
        labels = {row.label for row in rows}
        is_sink = header.stem.startswith("to_") or "sink" in header.stem
        wanted = "in" if is_sink else "out"
        if header.stem in NO_NODES:
            continue
        if wanted not in labels:
            problems.append(f"{header.name} has no marble line `{wanted}`")
        elif is_sink and len(labels) < 2:
            problems.append(f"{header.name} has no marble line that shows the effect of the sink")


def check_marbles_are_parsed():
    row = marbles.parse("  part 0  -1-[2,3]-4a--56|      note")
    expected = [(1, "1"), (3, "[2,3]"), (9, "4a"), (13, "5"), (14, "6")]
    if (row.label, row.elements, row.end, row.note) != ("part 0", expected, 15, "note"):
        problems.append(f"a marble line is parsed as {row}")
    for broken in ("  out  -[1,2--", "  out  -1--)|("):
        try:
            marbles.parse(broken)
            problems.append(f"an invalid marble line is accepted: {broken}")
        except ValueError:
            pass


def check_every_member_of_stream_has_a_page(site, pages):
    members = headers.members_of((RUNTIME / "detail/stream_class.hpp").read_text(), "Stream")
    names = {name for member in members for name in member.names}
    if not {"map", "zip", "pluck", "async_emit", "gather"} <= names:
        problems.append(f"docs/headers.py finds only these members of Stream: {sorted(names)}")
    for name in sorted(names):
        page = site / f"{'stream' if name in ON_STREAM else PAGE_OF.get(name, name)}.html"
        if page not in pages or not re.search(rf"\b{name}\b", page.read_text()):
            problems.append(f"Stream::{name} has no page")


def check_distributed_streams_have_every_member():
    """A missing member must at least cause a readable compiler error."""
    client = ROOT / "client/include/penstock"
    local = headers.members_of((RUNTIME / "detail/stream_class.hpp").read_text(), "Stream")
    distributed = (headers.members_of((client / "distributed_stream.hpp").read_text(), "DistributedStream")
                   + headers.members_of((client / "detail/not_on_futures.hpp").read_text(), "NotOnFutures"))
    there = {name for member in distributed for name in member.names} | {"Stream"}
    for name in sorted({name for member in local for name in member.names} - there):
        problems.append(f"DistributedStream::{name} is missing")


def check_links(site, pages):
    for path, page in pages.items():
        for link in page.links:
            if re.match(r"\w+:", link):
                continue
            file, _, anchor = link.partition("#")
            target = site / file if file else path
            if not target.exists():
                problems.append(f"{path.name} links to {link}, which does not exist")
            elif anchor and anchor not in pages[target].anchors:
                problems.append(f"{path.name} links to {link}, but that page has no such anchor")


def check_nothing_comes_from_outside(pages):
    for path, page in pages.items():
        text = path.read_text()
        if re.search(r"<(script|img|link)[^>]*(src|href)=\"\w+:", text):
            problems.append(f"{path.name} loads a file from another site")
        if page.open:
            problems.append(f"{path.name} does not close {page.open}")


def check_all_code_is_compiled():
    first_program = (ROOT / "examples/first/main.cpp").read_text()  # install_test.sh builds it
    listed = (ROOT / "tests/docs/CMakeLists.txt").read_text()
    for page in sorted((ROOT / "docs").rglob("*.md")):
        blocks = set(re.findall(r"```cpp\n(.*?)```", page.read_text(), re.S)) - {first_program}
        if blocks and f"{page.parent.name}/{page.stem}" not in re.split(r"[\s()]", listed):
            problems.append(f"{page.name} has code, but is not in the list of pages in tests/docs/CMakeLists.txt")


def check_every_example_is_listed():
    page = (ROOT / "docs/look-up/examples.md").read_text()
    for path in sorted((ROOT / "examples").glob("*.cpp")) + sorted((ROOT / "examples").glob("*/main.cpp")):
        if f"/{path.relative_to(ROOT)})" not in page:
            problems.append(f"{path.relative_to(ROOT)} is not listed in docs/look-up/examples.md")


def check_examples_in_headers_are_compiled():
    """Each example must be part of a compiled file, apart from white space."""
    listed = (ROOT / "tests/docs/CMakeLists.txt").read_text()
    compiled = [squeeze(path.read_text()) for path in (ROOT / "tests/docs").glob("*_examples.cpp")
                if path.name in listed]
    for room in ("runtime", "client", "runtime/connectors", "runtime/formats", "runtime/persist", "worker"):
        for header in sorted((ROOT / room / "include").rglob("*.hpp")):
            if "detail" in header.parts:
                continue
            for kind, block in build.paragraphs(headers.comment_of(header.read_text())):
                is_list = block[0].lstrip().startswith(".")  # names of members
                if kind != "code" or is_list or all(marbles.looks_like(line) for line in block):
                    continue
                if not any(squeeze("\n".join(block)) in text for text in compiled):
                    problems.append(f"{header.name}: add this example to one of tests/docs/*_examples.cpp:\n"
                                    + "\n".join(block))


def squeeze(text):
    return re.sub(r"\s+", "", text)


def check_messages_of_the_compiler_are_tested():
    expected = set()
    for case in (ROOT / "tests/compile_fail").glob("*.cpp"):
        found = re.match(r"// expect(?: only| warning)?: (.*)", case.read_text())
        expected |= {found[1]} if found else set()
    page = (ROOT / "docs/look-up/compile-errors.md").read_text()
    messages = re.findall(r"^\| .* \| (`+.*`+) \|$", page, re.M)
    if len(messages) < 10:
        problems.append("the messages of docs/look-up/compile-errors.md were not found")
    for message in messages:
        if not any(text in message for text in expected):
            problems.append(f"docs/look-up/compile-errors.md: no test expects {message}")


def check_generated_tables_are_current():
    run = subprocess.run([sys.executable, ROOT / "docs/tables.py", "--check"], capture_output=True, text=True)
    if run.returncode != 0:
        problems.append(run.stderr)


def check_a_missing_package_is_named():
    code = ("import runpy, sys; sys.modules['markdown'] = None; "
            f"sys.path.insert(0, '{ROOT}/docs'); runpy.run_path('{ROOT}/docs/build.py', run_name='__main__')")
    run = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    if run.returncode == 0 or "python3-markdown" not in run.stderr or "Traceback" in run.stderr:
        problems.append(f"docs/build.py does not say that python3-markdown is missing:\n{run.stderr}")


def check_the_first_page_has_a_program(site):
    text = (site / "index.html").read_text()
    if "count_primes" not in text:
        problems.append("index.html lacks the first program of the README")
    if importlib.util.find_spec("pygments") and '<span class="k">return</span>' not in text:
        problems.append("the program in index.html is not highlighted")


def check_the_sidebar_opens_only_the_group_of_the_page(site):
    for name, group in (("index.html", "Learn"), ("filter.html", "Filter")):
        if re.findall(r"<details open><summary>(.*?)<", (site / name).read_text()) != [group]:
            problems.append(f"the sidebar of {name} must open only the group {group}")


def check_code_stays_plain_without_pygments():
    code = "import sys; sys.modules['pygments'] = None; import highlighting; print(highlighting.block('a < b', 'cpp'))"
    run = subprocess.run([sys.executable, "-c", code], cwd=ROOT / "docs", capture_output=True, text=True)
    if ">a &lt; b</code>" not in run.stdout:
        problems.append(f"docs/highlighting.py does not work without python3-pygments:\n{run.stdout}{run.stderr}")


def main():
    site = pathlib.Path(sys.argv[1])
    built = subprocess.run([sys.executable, ROOT / "docs/build.py", site], capture_output=True, text=True)
    if built.returncode != 0:
        sys.exit(f"docs/build.py failed:\n{built.stdout}{built.stderr}")
    pages = {path: Reader(path) for path in site.glob("*.html")}
    check_every_header_has_a_page(site, pages)
    check_headers_begin_with_the_call()
    check_pages_have_their_sections()
    check_members_of_stream_have_comments()
    check_every_marble_is_drawn(site, pages)
    check_every_node_source_and_sink_has_a_marble()
    check_marbles_are_parsed()
    check_every_member_of_stream_has_a_page(site, pages)
    check_distributed_streams_have_every_member()
    check_links(site, pages)
    check_nothing_comes_from_outside(pages)
    check_all_code_is_compiled()
    check_every_example_is_listed()
    check_examples_in_headers_are_compiled()
    check_messages_of_the_compiler_are_tested()
    check_generated_tables_are_current()
    check_a_missing_package_is_named()
    check_the_first_page_has_a_program(site)
    check_the_sidebar_opens_only_the_group_of_the_page(site)
    check_code_stays_plain_without_pygments()
    print("\n".join(problems) or f"{len(pages)} pages, all in order")
    sys.exit(1 if problems else 0)


if __name__ == "__main__":
    main()
