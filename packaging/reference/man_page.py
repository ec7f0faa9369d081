"""Converts the command descriptions of a man page to Markdown. It knows only the mdoc macros that they use."""

import re
from collections.abc import Collection

from markup import blocks, prose
from sources import SourceError

LITERALS = {"Ar", "Cm", "Ev", "Fl", "Ic", "Li", "Pa", "Ql"}


def _inline(line: str, program: str) -> str:
    if not line.startswith("."):
        return prose(line)
    tokens, end = line[1:].split(), ""
    while tokens[-1] in (".", ",", ":", ";"):
        end = tokens.pop() + end
    if tokens[0] == "Pq":
        return f"({_inline('.' + ' '.join(tokens[1:]), program)}){end}"
    if tokens[0] == "Xr":
        return f"`{tokens[1]}({tokens[2]})`{end}"
    if tokens[0] == "Nm":
        return f"`{program}`{end}"
    if tokens[0] not in LITERALS:
        raise SourceError(f"packaging/reference/man_page.py does not know the macro in: {line}")
    shown: list[str] = []
    macro = ""
    for token in tokens:
        if token in LITERALS:
            macro = token
        else:
            shown.append(token if token in (",", "Ns") or shown[-1:] == ["Ns"] else {"Fl": "-" + token, "Ar": token.upper()}.get(macro, token))
    return "`" + " ".join(shown).replace(" Ns ", "").replace(" , ", "`, `") + "`" + end


def _convert(source: str, program: str) -> str:
    text = ""
    for line in source.splitlines():
        if line.startswith((".Pp", ".Bl", ".El")):
            text += "\n\n"
        elif line.startswith(".It "):
            text += f"\n- {_inline('.' + line[4:], program)}: "
        else:
            text += _inline(line, program) + " "
    return re.sub(r" +\n", "\n", text).strip()


def introductions(source: str, program: str) -> dict[str, str]:
    """The text between each subsection's title and its list."""
    return {title: _convert(body, program) for title, body in re.findall(r"^\.Ss ([^\n]+)\n(.*?)^\.Bl", source, re.M | re.S)}


def descriptions(source: str, program: str, commands: Collection[str]) -> dict[str, str]:
    """A command's further items, such as that of backup --all, become further paragraphs."""
    found: dict[str, str] = {}
    for head, body in re.findall(r"^\.It Cm ([^\n]+)\n(.*?)(?=^\.It Cm |^\.S[sh] )", source, re.M | re.S):
        name = max((command for command in commands if f"{head} ".startswith(f"{command} ")), key=len, default=head)
        text = _convert(body, program)
        found[name] = blocks(found[name], f"{_inline(f'.Cm {program} {head}', program)}: {text}") if name in found else text
    return found
