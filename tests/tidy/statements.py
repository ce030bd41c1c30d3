"""Finds conditional expressions that serve as statements, as in `a ? b() : c();`."""

import re
from collections.abc import Iterator

NO_CODE = re.compile(r"""//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(\\.|[^"\\\n])*"|(?<!\w)'(\\.[^']*|[^'\\])'|^\#(\\\n|[^\n])*""", re.S | re.M)
# The beginning of a statement that leads to another one, such as `else` or `if (a)`.
LEAD = re.compile(r"\s*(else\b|do\b|(case\b[^?;]*?|default)(?<!:):(?!:)|\[\[\w+\]\]|(if|for|while)\b\s*(constexpr\s*)?\(\s*\))")
USES_VALUE = re.compile(r"\b(return|co_return|co_yield|throw)\b|(?<![=!<>])=(?!=)|<<")


def outline(code: str, begin: int) -> str:
    """Returns the code up to the end of the statement, with spaces for all that is in brackets. It is empty for a block."""
    depth, text = 0, []
    for position in range(begin, len(code)):
        char = code[position]
        depth -= char in ")]}"
        if depth < 0 or (depth == 0 and char == "{" and "?" not in text):
            return ""
        if depth == 0 and char == ";":
            return "".join(text)
        text.append(char if depth == 0 else " ")
        depth += char in "([{"
    return ""


def conditionals(source: str) -> Iterator[tuple[int, str]]:
    """Yields the position and the outline of each such statement."""
    code = NO_CODE.sub(lambda found: " " * len(found.group()), source)
    for end_of_last in re.finditer(r"[;{}](?=[^;]*\?)", code):
        begin = end_of_last.end()
        text = outline(code, begin)
        while lead := LEAD.match(text):
            begin, text = begin + lead.end(), text[lead.end():]
        if "?" in text and re.match(r"\s*[\w(!*]", text) and not USES_VALUE.search(text[:text.index("?")]):
            yield begin, text
