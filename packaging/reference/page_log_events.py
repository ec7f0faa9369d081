"""docs/reference/log-events.md: the journal catalog, under the headings of log-events.toml."""

import re

from markup import blocks, fenced, fill, prose, table
from sources import ROOT, Build, declaration, require_same


def paragraph(text: str) -> str:
    if text.startswith("    "):
        return fenced(text.replace("@", ""))
    return prose(re.sub(r"@(\w+)@", r"`\1`", " ".join(text.split())))


def explanations() -> dict[str, str]:
    """By MESSAGE_ID. An entry's first paragraph holds its headers."""
    _, *entries = re.split(r"^-- ", (ROOT / "systemd/rq.catalog").read_text(encoding="utf-8"), flags=re.M)
    return {entry.split()[0]: blocks(*map(paragraph, entry.strip().split("\n\n")[1:])) for entry in entries}


def render(_build: Build, template: str) -> str:
    declared, explained = declaration("log-events.toml"), explanations()
    require_same(explained, (key for events in declared["events"].values() for key in events), "systemd/rq.catalog and packaging/reference/log-events.toml")
    parts = []
    for section, events in declared["events"].items():
        parts.append(f"### {section}")
        parts += [blocks(f"#### {title}", f"`MESSAGE_ID={key}`", explained[key]) for key, title in events.items()]
    return fill(template, events=blocks(*parts), fields=table(["field", "meaning"], ([f"`{name}`", text] for name, text in declared["fields"].items())))
