#!/usr/bin/env python3
"""The site that packaging/site/build made is whole and self-contained, and a broken link fails its build."""

import re
import subprocess
import sys
import tempfile
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/system"))
from rqnode import Tally

SITE = ROOT / "build-site/html"
ARTICLE_TAGS = {"a", "blockquote", "br", "code", "div", "em", "h1", "h2", "h3", "h4", "hr", "img", "li", "ol", "p", "pre", "span", "strong",
                "sup", "table", "tbody", "td", "th", "thead", "tr", "ul"}


class Page(HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.links = set(), set()
        text = path.read_text(encoding="utf-8")
        self.article = re.search(r"<article[^>]*>(.*)</article>", text, re.S)[1]
        self.feed(text)

    def handle_starttag(self, tag, attrs):
        self.ids |= {value for name, value in attrs if name == "id"}
        self.links |= {(tag, value) for name, value in attrs if name in ("href", "src")}


def pages_are_whole(tally):
    pages = {path.resolve(): Page(path) for path in SITE.rglob("*.html")}
    for source in (ROOT / "docs").rglob("*.md"):
        name = str(source.relative_to(ROOT / "docs").with_suffix(".html")).replace("README", "index")
        tally.check((SITE / name).exists(), "the site lacks " + name)
    for path, page in pages.items():
        def works(tag, link, path=path):
            url = urlsplit(link)
            if url.scheme or url.netloc:
                return tag == "a"    # nothing is loaded from elsewhere
            target = (path.parent / unquote(url.path)).resolve() if url.path else path
            return target.is_file() and (not url.fragment or unquote(url.fragment) in pages[target].ids)
        broken = [link for link in page.links if not works(*link)]
        tally.check(not broken, f"{path.name}: broken or external: {broken}")
        # The generator is stricter than GitHub about blank lines, and takes a <placeholder> for a tag.
        prose = re.sub(r"<code.*?</code>|<!--.*?-->", "code", page.article, flags=re.S)
        raw = re.findall(r"^(?:<p>)? *(?:\||- |\d+\. ).*|.*(?:```|\*\*|\]\().*", prose, re.M) + sorted(set(re.findall(r"<(\w+)", prose)) - ARTICLE_TAGS)
        tally.check(not raw, f"{path.name}: Markdown that was not rendered: {raw[:3]}")


def render(root, site):
    return subprocess.run([ROOT / "build-site/venv/bin/python", ROOT / "packaging/site/render.py", "--version", "1", root, site],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def mistakes_fail_the_build(tally):
    listed = "## Pages\n\n- [SQL](sql.md)\n\n"
    for index, named in ((listed + "[a](sql.md#title), [b](../CHANGELOG.md#title), `[c](code)`", None), (listed + "[a](absent)", "absent"),
                         (listed + "[a](sql.md#absent)", "absent"), ("", "no index lists docs/sql.md")):
        with tempfile.TemporaryDirectory() as directory:
            root = Path(directory)
            for name in ("CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "packaging/django/README.md", "docs/sql.md", "docs/README.md"):
                (root / name).parent.mkdir(parents=True, exist_ok=True)
                (root / name).write_text("# Title\n\n" + (index if name == "docs/README.md" else ""))
            done = render(root, root / "site")
            tally.check((done.returncode == 0) == (root / "site").exists() == (named is None) and (named or "") in done.stdout, f"{index!r}: {done.stdout}")


if __name__ == "__main__":
    checks = Tally()
    pages_are_whole(checks)
    mistakes_fail_the_build(checks)
    sys.exit(checks.finish())
