#!/usr/bin/python3
"""Builds the documentation: a static site from the headers and the manual. See CONTRIBUTING.md.

    docs/build.py OUT
"""

import html
import json
import pathlib
import re
import shutil
import sys

try:
    import markdown
except ModuleNotFoundError:
    sys.exit(f"docs/build.py: {sys.executable} has no markdown: install Debian's python3-markdown "
             "(for /usr/bin/python3)")

import headers
import highlighting
import marbles

ROOT = pathlib.Path(__file__).resolve().parents[1]
RUNTIME = pathlib.Path("runtime/include/penstock")
CLIENT = pathlib.Path("client/include/penstock")
WORKER = pathlib.Path("worker/include/penstock")
CONNECTORS = pathlib.Path("runtime/connectors/include/penstock/connectors")
FORMATS = pathlib.Path("runtime/formats/include/penstock")
PARQUET = pathlib.Path("runtime/parquet/include/penstock")
PERSIST = pathlib.Path("runtime/persist/include/penstock")

PARTS = ("Learn", "Do", "Operate", "Look up")  # headings of docs/README.md, which lists their pages in order
GROUPS = {
    **{part: [] for part in PARTS}, "Core": [],
    "Transform": "map map_async map_blocking map_batches starmap pluck flatten concat accumulate scan keyed_accumulate keyed_process frequencies",
    "Filter": "filter remove unique slice take_until",
    "Windows": "window sliding_window partition partition_unique timed_window timed_window_unique collect",
    "Time and flow": "buffer rate_limit delay latest debounce throttle exchange",
    "Joins": "zip zip_latest combine_latest look_up union_with",
    "Sources": "from_iterable from_coroutine from_periodic from_queue filenames",
    "Sinks": "sink sink_to_vector sink_to_textfile",
    "Event time": [], "Records": [], "Tables and schemas": [], "Distributed": [], "Project": [], "Files": [],
}
CORE = {"stream": "Stream", "source": "Source", "emitter": "Emitter", "queue": "Queue", "token": "Token",
        "failure": "ErrorPolicy", "origin": "origin_of", "error": "Exceptions", "interval": "Interval", "size": "Size", "log": "Log",
        "loop": "Loop", "virtual_loop": "VirtualLoop",
        "aggregates": "Aggregates", "totals": "Totals", "key_states": "states_of", "progress": "Progress", "own_node": "Custom nodes", "reconnect": "Reconnecting",
        "run": "run", "saved_state": "SavedState", "shard": "Shard", "stored": "Stored", "transactional_sink": "TransactionalSink",
        "blocking_threads": "BlockingThreads", "persist_options": "PersistOptions", "codec": "Encoding", "codecs/opencv": "OpenCV", "codecs/eigen": "Eigen",
        "codecs/nlohmann_json": "nlohmann::json"}
EVENT_TIME = {"event_time": None, "event_time/windows": "tumbling, hopping, session", "event_time/as_of": None,
              "event_time/interval_join": None, "event_time/keyed_process": "keyed_process with timers",
              "event_time/window_result": "WindowResult", "event_time/options": "Options for event time"}
RECORDS = {"formats": "Records", "formats/from_csv": None, "formats/to_csv": None, "formats/from_jsonl": None,
           "formats/to_jsonl": None, "formats/json": "parse_json and to_json", "formats/dead_letter_file": None,
           "formats/rolled": "rolled_by",
           "formats/times": "Dates and times", "formats/column": "Column and Key", "formats/record_error": "RecordError"}
TABLES = {"table": None, "change": "Change", "decimal": "Decimal"}
SCHEMAS = {"schemas": "Schemas", "schemas/registry": "Registry", "schemas/avro": "parse_avro and to_avro",
           "schemas/protobuf": "parse_protobuf", "schemas/debezium": "parse_change and parse_row"}
DISTRIBUTED = {"distributed_stream": "DistributedStream", "scatter_options": "ScatterOptions and GatherOptions", "distributed_window": "Windows of distributed streams", "distributed_event_time": "Event time on distributed streams", "distributed_keyed_process": "keyed_process on distributed streams", "client": "Client", "future": "Future", "as_completed": "as_completed", "transform_reduce": "transform_reduce",
               "broadcast": "Broadcast", "per_worker": "per_worker and per_thread", "task_options": "TaskOptions", "task_error": "TaskError", "task": "Functions on workers",
               "named_task": "Named tasks", "dashboard": "Dashboard", "this_task": "Inside a task", "init": "init", "worker": "Worker"}
PROJECT = {"README.md": "README", "ARCHITECTURE.md": "Architecture", "CONTRIBUTING.md": "Contributing",
           "CHANGELOG.md": "Changelog", "docs/README.md": "About these pages",
           "runtime/persist/state-file.md": "The state file",
           "runtime/formats/rolled-state.md": "The state of rolled output"}
ALIASES = {"union_with": "merge"}
MORE_TESTS = {"distributed_stream": ["distributed_nodes", "gather_order"], "future": ["futures", "large_values"],
              "task_options": ["futures", "cluster_control"], "this_task": ["cluster_control"],
              "client": ["client", "cluster_control", "large_values"]}
LONG_PAGE_WORDS = 1000
# The sections of a header comment, in this order: see CONTRIBUTING.md.
SECTIONS = ("Parameters", "Returns", "Errors", "Thread safety", "Example")
SECTION = re.compile(rf"({'|'.join(SECTIONS)}):(?: |$)")


class Page:
    """The page of one file in the repository."""

    def __init__(self, path, group, title=None):
        self.path, self.group = pathlib.PurePosixPath(path), group
        self.text = (ROOT / path).read_text()
        header = self.path.suffix == ".hpp" and group != "Files"
        self.title = title or (self.path.stem if header else str(self.path))
        self.file = (self.path.stem if header else str(self.path).replace("/", "-").lstrip(".")) + ".html"
        if self.path.parent.name == "event_time" and (ROOT / RUNTIME / "nodes" / self.path.name).exists():
            self.file = "event_time-" + self.file
        self.body, self.summary = "", ""


class Site:
    def __init__(self):
        self.pages = {}  # by path
        self.problems = []
        self.copied = set()  # pictures
        self.members = headers.members_of((ROOT / RUNTIME / "detail/stream_class.hpp").read_text(), "Stream")
        self.distributed = headers.members_of((ROOT / CLIENT / "distributed_stream.hpp").read_text(),
                                              "DistributedStream")
        self.options = headers.declarations((ROOT / RUNTIME / "nodes/options.hpp").read_text())

    def add(self, path, group, title=None):
        return self.pages.setdefault(str(path), Page(path, group, title))

    # ---- the list of pages ----

    def collect_manual(self) -> None:
        index = ROOT / "docs/README.md"
        for part in PARTS:
            table = index.read_text().partition(f"\n## {part}\n")[2].partition("\n## ")[0]
            for title, target, summary in re.findall(r"^\| \[(.+?)\]\((.+?)\) \| (.*) \|$", table, re.M):
                if (path := (index.parent / target).resolve()).exists():  # link() reports the others
                    self.add(path.relative_to(ROOT), part, title).summary = summary
        for path in sorted(index.parent.rglob("*.md")):
            if str(path.relative_to(ROOT)) not in {*self.pages, *PROJECT}:
                self.problems.append(f"{path.relative_to(ROOT)} is in no part: add a row for it to docs/README.md")

    def collect(self):
        self.collect_manual()
        for name, title in CORE.items():
            self.add(RUNTIME / f"{name}.hpp", "Core", title)
        self.add(PERSIST / "persist.hpp", "Core", "persist()")
        self.add(CONNECTORS / "tls.hpp", "Core", "TLS for connectors")
        by_name = {name: group for group, names in GROUPS.items() if names for name in names.split()}
        found = [p for folder in (RUNTIME / "nodes", RUNTIME / "sources", CONNECTORS)
                 for p in sorted((ROOT / folder).glob("*.hpp")) if p.name != "options.hpp"]
        known = [name for names in GROUPS.values() if names for name in names.split()]
        order = {name: i for i, name in enumerate(known)}
        for path in sorted(found, key=lambda p: order.get(p.stem, len(order))):
            group = by_name.get(path.stem) or self.group_of(path)
            self.add(path.relative_to(ROOT), group)
        for name, title in EVENT_TIME.items():
            self.add(RUNTIME / f"{name}.hpp", "Event time", title)
        for name, title in RECORDS.items():
            self.add(FORMATS / f"{name}.hpp", "Records", title)
        for name, title in {"parquet": "Parquet", "parquet/from_parquet": None, "parquet/to_parquet": None}.items():
            self.add(PARQUET / f"{name}.hpp", "Records", title)
        self.add(pathlib.Path("runtime/s3/include/penstock/s3.hpp"), "Records", "S3")
        for name, title in TABLES.items():
            self.add(RUNTIME / f"{name}.hpp", "Tables and schemas", title)
        for name, title in SCHEMAS.items():
            self.add(CONNECTORS.parent / f"{name}.hpp", "Tables and schemas", title)
        for name, title in DISTRIBUTED.items():
            folder = next(each for each in (CLIENT, WORKER, RUNTIME) if (ROOT / each / f"{name}.hpp").exists())
            self.add(folder / f"{name}.hpp", "Distributed", title)
        for path, title in PROJECT.items():
            self.add(path, "Project", title)

    def group_of(self, path):
        if path.parent.name == "nodes":
            self.problems.append(f"{path.name} has no group: add it to GROUPS in docs/build.py")
        if path.stem.startswith("to_") or "sink" in path.stem:
            return "Sinks"
        return "Sources"

    # ---- their contents ----

    def render(self):
        done = set()
        while todo := [page for page in self.pages.values() if page.path not in done]:
            for page in todo:  # a link may add a page
                done.add(page.path)
                if page.path.suffix == ".md":
                    page.body = self.markdown(page)
                elif page.group == "Files":
                    language = "cpp" if page.path.suffix in (".cpp", ".hpp") else "text"
                    page.body = f"<h1>{page.title}</h1>{highlighting.block(page.text, language)}"
                else:
                    page.body = self.header(page)

    def markdown(self, page):
        text = re.sub(r"<!-- snippet:.*?-->\n?", "", page.text, flags=re.S)
        return self.with_links(page, with_contents(html_of(text), len(text.split())))

    def with_links(self, page, body):
        return re.sub(r'(href|src)="([^"#]+)(#[^"]*)?"', lambda found: self.link(page, found), body)

    def link(self, page, found):
        kind, target, anchor = found[1], found[2], found[3] or ""
        if re.match(r"\w+:", target):
            return found[0]
        path = (ROOT / page.path.parent / target).resolve()
        if not path.exists():
            self.problems.append(f"{page.path} links to {target}, which does not exist")
            return found[0]
        if path.is_dir():
            return f'{kind}="index.html"'
        path = path.relative_to(ROOT)
        if kind == "src" or path.suffix in (".png", ".svg"):
            self.copied.add(path)
            return f'{kind}="{path.name}"'
        return f'{kind}="{self.add(path, "Files").file}{anchor}"'

    def header(self, page):
        comment = headers.comment_of(page.text)
        if not comment:
            self.problems.append(f"{page.path} has no leading comment")
        page.summary = first_sentence(" ".join(next(iter(paragraphs(comment)), ("", [""]))[1]))
        first, *description = self.comment(page, comment)
        parts = [f"<h1>{page.title}</h1>", f'<p class="path">#include &lt;{include_of(page.path)}&gt;</p>', first]
        wanted = {page.path.stem, ALIASES.get(page.path.stem)}
        members = [d for d in self.members if wanted & set(d.names)]
        own = headers.declarations(page.text)
        if page.path.stem == "stream":  # its classes are in another header
            own = headers.declarations((ROOT / RUNTIME / "detail/stream_class.hpp").read_text())
        # The signature of a node is its members of Stream<T>; that of a source or connector is its function.
        is_node = page.path.parent.name == "nodes"
        called = [*(members if is_node else []),
                  *(d for d in own if any(n == page.path.stem or n.startswith(("from_", "to_")) for n in d.names))]
        if called and page.path.parent.name in ("nodes", "sources", "connectors", "formats"):
            parts.append(signature(called))
            own = [d for d in own if d not in called]
        parts += description
        if is_node and (distributed := [d for d in self.distributed if wanted & set(d.names)]):
            parts += ["<h2>On a DistributedStream&lt;T&gt;</h2>", signature(distributed)]
        used = set(re.findall(r"\w+Options|\bKeep\b", " ".join([page.text] + [d.text for d in members])))
        options = [d for d in self.options if used & set(d.names) and is_node]
        if options:
            parts += ["<h2>Options</h2>", code(d.text for d in options)]
        if own:
            parts += ["<h2>Declarations</h2>", code("\n".join(d.text + "\n" for d in own).split("\n"))]
        tests = [test for stem in [page.path.stem, *MORE_TESTS.get(page.path.stem, [])]
                 for test in sorted((ROOT / "tests").rglob(f"{stem}_test.cpp"))]
        files = [page.path, *(path.relative_to(ROOT) for path in tests)]
        parts.append("<h2>See also</h2><ul>" + "".join(self.source(path) for path in files) + "</ul>")
        return "\n".join(parts)

    def source(self, path):
        page = self.pages.setdefault(f"source of {path}", Page(path, "Files"))
        kind = "tests, which show the behaviour in detail" if path.name.endswith("_test.cpp") else "the source"
        return f'<li><a href="{page.file}">{path}</a>: {kind}</li>'

    def comment(self, page, lines):
        """Returns the parts of a leading comment as HTML. The name of a section becomes a heading."""
        parts, section = [], ""
        parameters = {name for line in lines if (found := re.match(r"- ([^:]+): ", line))
                      for name in re.findall(r"\w+", found[1])}
        for kind, block in paragraphs(lines):
            if kind == "text":
                text = " ".join(block)
                if found := SECTION.match(text):
                    section = found[1]
                    parts.append(f"<h2>{section}</h2>")
                    text = capitalized(text[found.end():], parameters)
                parts += [f"<p>{self.references(inline(text))}</p>"] if text else []
            elif kind == "list":
                items = [self.item(item, section) for item in list_items(block)]
                parts.append("<ul>" + "".join(f"<li>{item}</li>" for item in items) + "</ul>")
            elif all(marbles.looks_like(line) for line in block):
                parts.append(self.picture(page, block))
            else:
                parts.append(code(block))
        return parts or [""]

    def item(self, text, section):
        """Returns an item of a list as HTML. In the section Parameters, it begins with a name."""
        found = re.match(r"(.+?): ", text) if section == "Parameters" else None
        name = f"<code>{html.escape(found[1], quote=False)}</code>: " if found else ""
        return name + self.references(inline(text[found.end():] if found else text))

    def references(self, text):
        """Turns the names of headers into links to their pages."""
        files = {name: page.file for page in self.pages.values() if page.group != "Files"
                 for name in (page.path.name, "/".join(page.path.parts[-2:]))}
        return re.sub(r"((?:nodes/|sources/)?\w+\.hpp)", lambda found: (
            f'<a href="{files[found[1]]}">{found[0]}</a>' if found[1] in files else found[0]), text)

    def picture(self, page, block):
        try:
            drawn = marbles.svg([marbles.parse(line) for line in block])
        except ValueError as error:
            self.problems.append(f"{page.path}: {error}")
            drawn = ""
        return f'<div class="marble">{drawn}{code(block, "text")}</div>'

    # ---- the files ----

    def write(self, out):
        if out.exists() and any(out.iterdir()):
            if not (out / "words.js").exists():
                sys.exit(f"docs/build.py: {out} contains other files: give an empty or a new folder")
            shutil.rmtree(out)
        out.mkdir(parents=True, exist_ok=True)
        for path in self.copied:
            shutil.copy(ROOT / path, out / path.name)
        shown = [page for page in self.pages.values() if page.group != "Files"]
        index = [[page.title, page.file, page.group, words(page.text)] for page in shown]
        (out / "words.js").write_text(f"const pages = {json.dumps(index)};\n")
        (out / "style.css").write_text((ROOT / "docs/style.css").read_text())
        frame = (ROOT / "docs/page.html").read_text()
        for page in self.pages.values():
            (out / page.file).write_text(fill(frame, page.title, page.body, self.sidebar(page)))
        (out / "index.html").write_text(fill(frame, "Penstock", self.overview(), self.sidebar(None)))

    def sidebar(self, current):
        parts = []
        for group in GROUPS:
            pages = [page for page in self.pages.values() if page.group == group]
            if not pages or group == "Files":
                continue
            links = "".join(f'<li><a href="{page.file}"{" aria-current=page" if page is current else ""}>'
                            f"{html.escape(page.title)}</a></li>" for page in pages)
            is_open = current in pages if current else group == PARTS[0]
            parts.append(f'<details{" open" if is_open else ""}><summary>{group}</summary><ul>{links}</ul></details>')
        return "\n".join(parts)

    def overview(self):
        readme = self.pages["README.md"]
        # The README begins with its introduction, a program, and the output of that program.
        opening = re.match(r".*?```console\n.*?```\n", readme.text, re.S)[0]
        start = "Start with [Learn](docs/learn/how-it-works.md). The reference has a page for every node, source and sink."
        parts = [self.with_links(readme, html_of(f"{opening}\n{start}"))]
        for group in GROUPS:
            pages = [page for page in self.pages.values() if page.group == group]
            if pages and group not in ("Files", "Project"):
                rows = "".join(f'<tr><td><a href="{page.file}">{html.escape(page.title)}</a></td>'
                               f"<td>{inline(page.summary)}</td></tr>" for page in pages)
                parts.append(f"<h2>{group}</h2><table>{rows}</table>")
        return "\n".join(parts)


def html_of(text):
    return highlighting.blocks_in(markdown.markdown(text, extensions=["fenced_code", "tables", "toc"]))


def with_contents(body, word_count):
    """Puts a table of contents before the first section of a long page."""
    sections = re.findall(r'<h2 id="([^"]+)">(.*?)</h2>', body)
    if word_count < LONG_PAGE_WORDS or len(sections) < 4:
        return body
    links = "".join(f'<li><a href="#{anchor}">{re.sub(r"</?a(?: [^>]*)?>", "", title)}</a></li>' for anchor, title in sections)
    return body.replace("<h2 ", f'<ul class="contents" aria-label="Contents">{links}</ul>\n<h2 ', 1)


def paragraphs(lines):
    """Yields the parts of a comment as ("text", lines), ("list", lines) or ("code", lines)."""
    block, kind = [], None
    for line in [*lines, ""]:
        if not line:
            now = None
        elif line.startswith("- ") or (kind == "list" and line.startswith("  ")):
            now = "list"
        else:
            now = "code" if line.startswith("  ") else "text"
        starts = now == "text" and block and (SECTION.match(line) or
                                              re.match(r"[a-z]\w*\.\w+(<\w+>)?\([^:]*\): ", line))
        if (now != kind or starts) and block:
            yield kind, block
            block = []
        kind = now
        if line:
            block.append(line)


def list_items(lines):
    """Returns the items of a list without their dashes. An indented line continues an item."""
    items = []
    for line in lines:
        if line.startswith("- "):
            items.append(line[2:])
        else:
            items[-1] += " " + line.strip()
    return items


def first_sentence(text):
    """Returns the first sentence of a page, without the call or the class that it begins with."""
    sentence = re.match(r".*?[^.][.:](?= [A-Z(]|$)|.*", text)[0]
    return capitalized(re.sub(r"^((\w[\w.]*(<[^>]*>)?\([^:]*?\)(, )?)+|[A-Z]\w+(<T>)?): ", "", sentence))


def capitalized(text, names=()):
    """Returns the text with a capital letter, unless it begins with code, such as one of these names."""
    first = re.match(r"[a-z]+(?=[ ,])", text)
    return text[0].upper() + text[1:] if first and first[0] not in names else text


def signature(declared):
    """Returns declarations as code. A single one loses its comment, because the page says the same."""
    texts = [re.sub(r" See [\w/]+\.hpp\.$", "", d.text, flags=re.M) for d in declared]
    return code(texts if len(texts) > 1 else [re.sub(r"^//.*\n", "", texts[0], flags=re.M)])


# Names of functions, options and types in prose.
CODE = re.compile(r"(?<![\w/&;])((?:[\w.:~]|&lt;[\w, .:]*&gt;)+\((?:[^()]|\(\)){0,70}\)"
                  r"|\{\.[^}]*\}|\w+(?:::\w+)+|`[^`]+`)")


def inline(text):
    text = html.escape(text, quote=False)
    return CODE.sub(lambda found: f"<code>{found[1].strip('`')}</code>", text)


def code(parts, language="cpp"):
    return highlighting.block("\n".join(parts), language)


def include_of(path):
    return str(path).partition("/include/")[2]


def words(text):
    return " ".join(sorted(set(re.findall(r"[a-z_0-9]{2,}", text.lower()))))


def fill(frame, title, body, sidebar):
    for name, value in (("title", html.escape(title)), ("sidebar", sidebar), ("body", body)):
        frame = frame.replace("{{" + name + "}}", value)
    return frame


def main():
    if len(sys.argv) != 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    site = Site()
    site.collect()
    site.render()
    site.write(pathlib.Path(sys.argv[1]))
    for problem in site.problems:
        print(problem, file=sys.stderr)
    print(f"{len(site.pages)} pages in {sys.argv[1]}")
    sys.exit(1 if site.problems else 0)


if __name__ == "__main__":
    main()
