"""Colours the code on the pages of the site. Without python3-pygments, the code stays plain."""

import html
import re

try:
    import pygments  # type: ignore[import]  # Debian has no stubs for it
    from pygments import formatters, lexers
except ModuleNotFoundError:
    pygments = None

LANGUAGES = {"cpp", "python", "sh", "console", "cmake", "json", "yaml", "sql"}
BLOCK = re.compile(r'<pre><code class="language-(\w+)">(.*?)</code></pre>', re.S)


def block(code: str, language: str) -> str:
    """Returns code as HTML. style.css has the colours for the classes of its spans."""
    if pygments and language in LANGUAGES:
        lexer = lexers.get_lexer_by_name(language)
        text = pygments.highlight(code, lexer, formatters.HtmlFormatter(nowrap=True))
        text = re.sub(r'<span class="[nopw]">([^<]*)</span>', r"\1", text)  # most spans have no colour
    else:
        text = html.escape(code, quote=False)
    return f'<pre><code class="language-{language}">{text.rstrip()}</code></pre>'


def blocks_in(page: str) -> str:
    """Colours the blocks of code in HTML that was made from Markdown."""
    return BLOCK.sub(lambda found: block(html.unescape(found[2]), found[1]), page)
