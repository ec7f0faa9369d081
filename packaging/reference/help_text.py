"""Parses the output of --help, and converts it to Markdown."""

import re
from typing import NamedTuple

from markup import blocks, bullets, fenced, prose, sentence

CONTINUATION = " " * 8  # entries are indented less


class Entry(NamedTuple):
    term: str
    text: str


def entries(paragraph: str) -> list[Entry]:
    """Reads a list of terms, each with a text that is aligned in a column or begins on the next line."""
    column = max((len(m[0]) for m in re.finditer(r"^ {8,}(?=\S)|^ *\S.*? {2,}", paragraph, re.M)), default=0)
    found: list[Entry] = []
    for line in paragraph.splitlines():
        if line.startswith(CONTINUATION):
            found[-1] = Entry(found[-1].term, f"{found[-1].text} {line.strip()}".strip())
        elif re.match(r" [a-z]", line[column - 1:]) or re.match(r"  \S", line[column - 2:]):
            found.append(Entry(line[:column].strip(), line[column:].strip()))
        else:
            found.append(Entry(line.strip(), ""))
    return found


def sections(text: str) -> dict[str, list[Entry]]:
    """The lists that have a heading."""
    return {title: entries(body) for title, body in re.findall(r"^(\S.*):\n((?: .*\n)+)", text, re.M)}


def option_list(options: list[Entry]) -> str:
    return bullets(f"`{option.term}`: {prose(option.text)}" for option in options)


def _paragraph(text: str) -> str:
    if usage := re.match(r"(?:(?:Usage: | {7})rq.*\n?)+", text):
        notes = re.split(r"\n(?= +--[\w-]+:)", text[usage.end():])
        return blocks(fenced(re.sub(r"^.{7}", "", usage[0], flags=re.M)), *(prose(" ".join(note.split())) for note in notes))
    if text.startswith(" "):
        return option_list(entries(text))
    first, _, rest = text.partition("\n")
    if first.endswith(":") and rest.startswith(" "):
        return blocks(first, option_list(entries(rest)))
    return sentence(prose(" ".join(text.split())))


def to_markdown(text: str) -> str:
    return blocks(*map(_paragraph, text.strip("\n").split("\n\n")))
