#!/usr/bin/env python3
"""Finds unclear English in documents, comments, messages and names of test cases.

    prose.py [FILE...]    checks these files, or all files of the repository except EXEMPT

It prints each known phrase, and each sentence whose subject is "who ..." or "what ...", with its line. It finds only
obvious cases. CONTRIBUTING.md explains how to write instead.
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]

# Phrases that readers did not understand, and the usual words for them.
PHRASES = {
    r"\bon (its|their|his|your) way\b|\bon the way\b(?! (to|from|back)\b)": "in flight",
    r"\bfor ever\b": "unlimited, forever, indefinitely",
    r"\b(its|their) last trace\b": "nothing references it any more",
    r"\banew\b": "again, or resent, restarted, reconnects",
    r"\bhas (no|an) outcome\b": "has (no) result yet",
    r"\b(has|have|had|with) a place\b": "name it: a slot, a position, an address",
    r"\bso long (it|they) may\b": "maximum run time",
    r"\b(a thread|an element|one) less\b(?! than)": "one fewer",
    r"\bthose (who|that) err\b": "mistakes, errors",
    r"\bwhoever\b": "name the subject",
    r"\b(to|from|by|for|with|than) who\b": "name them: the clients that, everyone who",
    r"\bwhat(ever)? (became|becomes) of\b": "the result, the state",
    r"\bnothing came that\b": "timed out waiting for",
    r"\b(goes|go|went) on \w+ing\b": "keeps, continues",
    r"\blets? go of\b|\b(is|are|was|were) let go\b": "releases",
    r"\bhave a time,": "have a timeout",
    r"\bhas a task of its own\b": "is a separate task",
    r"\ba worker of its own\b": "a specific worker, a separate worker",
    r"\bof one's own\b": "your own, custom",
    r"\bmeanwhile,? goes on\b": "continues",
    r"^(?-i:True|False|Null|None|Empty): ": "a whole sentence, such as: returns null if",
}
PATTERNS = [(re.compile(phrase, re.I), instead) for phrase, instead in PHRASES.items()]
# Sentences and clauses whose subject is a question word. Questions are fine.
CLAUSE = "|".join(rf"(?<=\b{word} )" for word in ("since", "because", "so", "but", "while", "when", "if", "until"))
SUBJECT = re.compile(rf"(?:^|(?<=[.;:!] )|{CLAUSE})([Ww]ho|[Ww]hat)\b(?!['(])((?:[^.;!?]|[.;!?]\b)*)([.;!?]|$)")

COMMENT = re.compile(r"^\s*(?://+|#+|\*|/\*+)\s?(.*?)(?:\*/)?\s*$")
TRAILING = re.compile(r"\s(?://|#) (.*)$")
TEST_CASE = re.compile(r"^(?:TYPED_)?TEST(?:_\w+)?\(\w+, (\w+)\)")
STRING = re.compile(r'"((?:[^"\\]|\\.)*)"')
SPLIT_STRING = re.compile(r'(?<=[^"\\])"\n\s*"(?=[^"])')  # a message on several lines
LIST_ITEM = re.compile(r"\s*([-*]|\d+\.) ")
SUFFIXES = (".md", ".hpp", ".cpp", ".proto", ".py", ".sh", ".js", ".cmake", ".txt", ".yaml")
# These folders are not checked: the examples of unclear sentences, and pages that will be replaced.
EXEMPT = ("tests/tidy/", "scheduler/dashboard/pages/")


def all_files():
    """Returns all files that are checked. Does not ask git, because sources may also come from an archive."""
    paths = [path for top in ROOT.iterdir() if not top.name.startswith(("build", ".")) for path in (top, *top.rglob("*"))]
    names = [path.relative_to(ROOT).as_posix() for path in sorted(paths) if path.suffix in SUFFIXES]
    return [ROOT / name for name in names if not name.startswith(EXEMPT)]


def texts(path):
    """Yields (line number, text, whether a new paragraph starts) for each line of a document or source."""
    return texts_of_document(path) if path.suffix == ".md" else texts_of_source(path)


def texts_of_document(path):
    fenced = examples = False
    for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1):
        fenced ^= line.startswith("```")
        if fenced or line.startswith("```"):
            yield number, "", True
        elif line.startswith("|"):
            examples |= "| instead of |" in line  # a table of phrases that one should not write
            for cell in [] if examples else line.strip("|").split("|"):
                yield number, cell.strip(), True
        elif line.startswith("#"):
            yield number, re.sub(r"^#+ (What )?", "", line), True  # "What changes in your code" is a fine heading
        else:
            examples = False
            yield number, LIST_ITEM.sub("", line, 1).strip(), bool(LIST_ITEM.match(line))


def texts_of_source(path):
    number, quoted = 0, False
    for line in SPLIT_STRING.sub("\f", path.read_text(errors="replace")).split("\n"):
        number += 1 + line.count("\f")
        found = COMMENT.match(line)
        if line.count('"""') == 1 and path.suffix == ".py" or quoted:  # a docstring
            quoted ^= '"""' in line
            yield number, line.replace('"""', "").strip(), False
        elif found:
            yield number, found.group(1).strip(), found.group(1).startswith(("  ", "- "))
        else:
            yield number, "", True
            if found := TEST_CASE.match(line):
                yield number, re.sub(r"(?<=.)([A-Z])", r" \1", found.group(1)).lower(), True
            for text in TRAILING.findall(line) + STRING.findall(line):
                yield number, text.replace("\f", ""), True


def paragraphs(path):
    """Yields (line number, text) for each paragraph, because sentences may span several lines."""
    first, lines = 0, []
    for number, text, starts in texts(path):
        if lines and (starts or not text):
            yield first, " ".join(lines)
            lines = []
        if text:
            first = first if lines else number
            lines.append(text)
    if lines:
        yield first, " ".join(lines)


def unclear(text):
    """Returns what is wrong with a paragraph: a list of messages."""
    found = [f'"{match.group(0)}": {instead}' for pattern, instead in PATTERNS for match in pattern.finditer(text)]
    found += [f'"{match.group(1)}{match.group(2)[:50]}": say who does what, subject first'
              for match in SUBJECT.finditer(text) if match.group(3) != "?" and len(match.group(2).split()) > 2]
    return found


def breaches(path):
    return [(number, problem) for number, text in paragraphs(path) for problem in unclear(text)]


def main():
    paths = [pathlib.Path(name).resolve() for name in sys.argv[1:]] or all_files()
    found = [f"{path.relative_to(ROOT)}:{number}: {problem}" for path in paths for number, problem in breaches(path)]
    print("\n".join(found) or "plain English")
    sys.exit(bool(found))


if __name__ == "__main__":
    main()
