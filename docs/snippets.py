#!/usr/bin/python3
"""Makes a C++ file from the ```cpp blocks of a page: docs/snippets.py PAGE.md OUT.cpp

Each block becomes a function, and the test runs it in an empty folder. If a ```text block follows, the output must be
equal to it. A comment in the line before a block changes this:

    <!-- snippet: declarations -->   declarations for the blocks after it
    <!-- snippet: global -->         the same, outside of any namespace
    <!-- snippet: program -->        a whole program, whose main() is run and must have a return statement
    <!-- snippet: continued -->      a part of the previous function
    <!-- snippet: compiled -->       not run, because it needs a server
    <!-- snippet: connectors -->     not run, and compiled only if the connectors are built

Code that readers do not need to see is in a comment before its first use:

    <!-- snippet: preamble
    int increment(int x) { return x + 1; }
    -->
"""

import json
import pathlib
import re
import sys

BLOCK = re.compile(r"^<!-- snippet: preamble\n(?P<preamble>.*?)^-->$"
                   r"|(?:^<!-- snippet: (?P<kind>\w+) -->\n)?^```(?P<language>cpp|text)\n(?P<code>.*?)^```$",
                   re.M | re.S)


def generate(page):
    text = page.read_text()
    includes, out, functions = [], [], []

    def place(found, group, code):
        line = text.count("\n", 0, found.start(group)) + 1
        return f'#line {line} "{page}"\n{code}'

    for found in BLOCK.finditer(text):
        if found["language"] == "text":
            if functions:
                functions[-1]["expected"] = found["code"]
            continue
        group = "preamble" if found["preamble"] is not None else "code"
        code = found[group]
        includes += re.findall(r"^#include .*$", code, re.M)
        code = place(found, group, re.sub(r"^#include .*$", "", code, flags=re.M))
        if found["kind"] == "global":
            includes.append(code)
        elif group == "preamble" or found["kind"] == "declarations":
            out.append(code)
        elif found["kind"] == "program":
            functions.append({"line": text.count("\n", 0, found.start()) + 1, "code": ["main();\n"], "expected": None})
            out += [code, functions[-1]]
        elif found["kind"] == "continued":
            functions[-1]["code"].append(code)
        elif found["kind"] in ("compiled", "connectors"):
            function = f"[[maybe_unused]] void only_compiled_{len(out)}() {{\n{code}}}"
            guarded = f"#ifdef PENSTOCK_DOCS_CONNECTORS\n{function}\n#endif"
            out.append(guarded if found["kind"] == "connectors" else function)
        else:
            functions.append({"line": text.count("\n", 0, found.start()) + 1, "code": [code], "expected": None})
            out.append(functions[-1])

    namespace = "page_" + re.sub(r"\W", "_", page.stem)  # several pages are compiled together
    unused = '#pragma GCC diagnostic ignored "-Wunused-function"'  # such as the main() of a whole program
    parts = [*dict.fromkeys(includes), '#include "tests/docs/snippet.hpp"', unused,
             f"namespace {namespace} {{", "namespace {"]
    for number, part in enumerate(out):
        if isinstance(part, dict):
            part["name"] = f"snippet_{number}"
            part = f"void {part['name']}() {{\n" + "\n".join(part["code"]) + "}"
        parts.append(part)
    parts += ["const penstock::docs::Snippets registered{"]
    for f in functions:
        expected = "nullptr" if f["expected"] is None else json.dumps(f["expected"])
        parts.append(f'    {{"{page.name}:{f["line"]}", {f["name"]}, {expected}}},')
    return "\n".join([*parts, "};", "}}  // namespaces", ""])


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    pathlib.Path(sys.argv[2]).write_text(generate(pathlib.Path(sys.argv[1])))
