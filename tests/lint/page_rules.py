"""Rules for the Markdown pages: links, repetition, indexes and length. Each takes the text of every file by its path, and yields problems."""

import posixpath
import re
from collections.abc import Iterator, Mapping

from markdown_text import anchors, line_of, pages, prose

GENERATED = "docs/reference/"
INTERNAL = ("docs/internals/", "docs/decisions/")
MANUAL_WORDS_MAX = 45_000
INTERNAL_WORDS_MAX = 70_000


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


def exceeded_budgets(files: Mapping[str, str]) -> Iterator[str]:
    """Counts words as wc -w does."""
    counts = {name: len(text.split()) for name, text in pages(files).items() if name.startswith("docs/") and not name.startswith(GENERATED)}
    internal = sum(count for name, count in counts.items() if name.startswith(INTERNAL))
    for part, words, limit in (("the manual", sum(counts.values()) - internal, MANUAL_WORDS_MAX), (" and ".join(INTERNAL), internal, INTERNAL_WORDS_MAX)):
        if words > limit:
            yield f"{part}: {words:,} words, and the limit is {limit:,}: remove what is repeated or outdated"
