"""Writes Markdown that renders alike on GitHub and in MkDocs."""

import posixpath
import re
from collections.abc import Iterable, Sequence

from sources import require_same

# What a reader would type, in plain text such as a help message.
CODE = re.compile(r"""(?<![\w/`*-])(?:
      (?:journalctl|systemctl|timedatectl|ulimit|chmod|rqctl|rqd)
          (?:\ (?:-[tp]\ [\w-]+|--?[a-zA-Z][\w-]*|[A-Z_]{3,}|\d+|rq[\w-]*\.\w+
                 |(?:node|clock|database|certificates|set-ntp|help)\ [a-z]+
                 |(?:doctor|status|recover|restore|backup-now|init|grant|load|foreign-keys|disable|restart)\b))+
    | --?[a-zA-Z][\w-]* | -\d+[smh]                   # options, relative times
    | (?:unix:|DATA\w*|cluster)?/\w(?:[\w/.-]*[\w/])? # paths
    | https?://[\w:]+ | [$|][A-Z_]+ | \\[\w?+!]+      # URLs, variables, commands of psql
    | \w+=\w* | \w+_\w+ | rq-[a-z]+(?:\(\d\))? | rq\.conf | '\w[^']*'(?!\w)
)""", re.X)
SLOT = re.compile(r"^@(\w+)@$", re.M)


def prose(text: str) -> str:
    """Converts plain text, and leaves existing code spans alone."""
    return "".join(part if part.startswith("`") else CODE.sub(r"`\g<0>`", part) for part in re.split("(`[^`]*`)", text))


def capitalized(text: str) -> str:
    return text if re.match(r"rq|libSQL", text) else re.sub(r"^\[?[a-z]", lambda m: m[0].upper(), text)


def sentence(text: str) -> str:
    return capitalized(text) + ("." if text and not text.endswith(".") else "")


def words(*parts: str) -> str:
    return " ".join(part for part in parts if part)


def blocks(*parts: str) -> str:
    return "\n\n".join(part.strip("\n") for part in parts if part)


def bullets(items: Iterable[str]) -> str:
    return "\n".join(f"- {item}" for item in items if item)


def codes(names: Iterable[object]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def fenced(text: str) -> str:
    return f"```text\n{text.strip()}\n```"


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", "\\|") for cell in row) + " |" for row in [head, *rows]]
    return "\n".join([lines[0], "|" + "---|" * len(head), *lines[1:]])


def anchor(heading: str) -> str:
    return "#" + re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def fill(template: str, **parts: str) -> str:
    """Replaces each line @name@."""
    require_same(SLOT.findall(template), parts, "the template and the generated parts")
    return SLOT.sub(lambda m: parts[m[1]], template)


def rebase_links(text: str, page: str) -> str:
    """Makes links that are relative to docs/ relative to this page."""
    def rebased(match: re.Match[str]) -> str:
        return "" if match[0] == page else posixpath.relpath(f"/docs/{match[0]}", f"/docs/{posixpath.dirname(page)}")
    return re.sub(r"(?<=\]\()[\w./-]+(?=[#)])", rebased, text)
