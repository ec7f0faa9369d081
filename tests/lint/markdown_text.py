"""Extracts the parts of a Markdown page that the linters read. Line numbers are preserved."""

import functools
import re
from collections.abc import Iterator, Mapping

FENCED = re.compile(r"^ *(```|~~~).*?^ *\1", re.M | re.S)
SPAN = re.compile(r"`([^`\n]*)`")


def pages(files: Mapping[str, str]) -> dict[str, str]:
    return {name: text for name, text in files.items() if name.endswith(".md")}


def line_of(match: re.Match[str]) -> int:
    return match.string.count("\n", 0, match.start()) + 1


def without_blocks(text: str) -> str:
    return FENCED.sub(lambda m: "\n" * m[0].count("\n"), text)


def prose(text: str) -> str:
    return SPAN.sub("", without_blocks(text))


def code_spans(text: str) -> Iterator[tuple[int, str]]:
    return ((line_of(m), m[1]) for m in SPAN.finditer(without_blocks(text)))


@functools.cache
def headings(text: str) -> list[str]:
    return re.findall(r"^#{1,6} +(.*?)(?: +#+)? *$", without_blocks(text), re.M)


@functools.cache
def anchors(text: str) -> set[str]:
    """As GitHub makes them: lower case, no punctuation, hyphens for spaces, and a number for a repeated heading."""
    names = [re.sub(r"[^\w\- ]", "", re.sub(r"\[([^]]*)\]\([^)]*\)", r"\1", heading).lower()).replace(" ", "-") for heading in headings(text)]
    numbered = {f"{name}-{n}" for name in names for n in range(1, names.count(name))}
    return {*names, *numbered, *re.findall(r'<a (?:id|name)="([^"]+)"', text)}
