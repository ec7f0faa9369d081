"""Rules for the Markdown pages: links, repetition and indexes. Each takes the text of every file by its path, and yields problems."""

import posixpath
import re
from collections.abc import Iterator, Mapping

from markdown_text import anchors, line_of, pages, prose

GENERATED = "docs/reference/"
INTERNAL = ("docs/internals/", "docs/decisions/")


def broken_links(files: Mapping[str, str]) -> Iterator[str]:
    for name, text in pages(files).items():
        for link in re.finditer(r"\]\(([^()\s]+)\)|^\[[^]]+\]: +(\S+)", prose(text), re.M):
            target, _, anchor = (link[1] or link[2]).partition("#")
            if re.match(r"[a-z][a-z+.-]*:", target):
                continue
            path = posixpath.normpath(posixpath.join(posixpath.dirname(name), target)) if target else name
            if path not in files and not any(other.startswith(path + "/") for other in files):
                yield f"{name}:{line_of(link)}: links to {target}, which isn't there"
            elif anchor and path.endswith(".md") and anchor not in anchors(files[path]):
                yield f"{name}:{line_of(link)}: {target or name} has no heading for #{anchor}"


def repeated_sentences(files: Mapping[str, str]) -> Iterator[str]:
    """A sentence of twelve or more words belongs on one page. Code and generated pages may repeat."""
    seen: dict[str, str] = {}
    for name, text in pages(files).items():
        if name.startswith(GENERATED):
            continue
        for sentence in re.split(r"(?<=[.:!?])\s+|\n|\|", re.sub(r"^    .*", "", prose(text), flags=re.M)):
            words = re.findall(r"[\w'-]+", sentence.lower())
            if len(words) >= 12 and (first := seen.setdefault(" ".join(words), name)) != name:
                yield f'{name}: {first} says the same: "{sentence.strip()[:100]}"'


def incomplete_indexes(files: Mapping[str, str]) -> Iterator[str]:
    for directory in INTERNAL:
        index = directory + "README.md"
        listed = re.findall(r"^- \[[^]]+\]\(([^)]+)\): ", files.get(index, ""), re.M)
        for name in pages(files):
            if name.startswith(directory) and name != index and listed.count(name.removeprefix(directory)) != 1:
                yield f"{index}: must list {name} exactly once"
