"""The handbook's own commands, so that a test types what an operator reads there."""

import os
import re
import textwrap

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
FENCED = re.compile(r"^```\w*\n(.*?)^```$", re.M | re.S)


class Missing(Exception):
    pass


def section(page, heading):
    """The lines below a heading, up to the next one that isn't below it. Fenced blocks become indented ones."""
    with open(os.path.join(ROOT, page)) as f:
        lines = FENCED.sub(lambda found: textwrap.indent(found[1], "    "), f.read()).splitlines()
    for at, line in enumerate(lines):
        if re.fullmatch(r"#+ " + re.escape(heading), line):
            level = line.index(" ")
            ends = (i for i in range(at + 1, len(lines)) if re.match(r"#{1,%d} " % level, lines[i]))
            return lines[at + 1:next(ends, len(lines))]
    raise Missing("%s has no section %s" % (page, heading))


def block(page, heading, word):
    """The block of commands with this word in it."""
    blocks = [""]
    for line in section(page, heading):
        if line.startswith("    "):
            blocks[-1] += line[4:] + "\n"
        elif line.strip():
            blocks.append("")
    found = [b.strip("\n") + "\n" for b in blocks if word in b]
    if len(found) != 1:
        raise Missing("%s, %s: %d blocks have the word %s" % (page, heading, len(found), word))
    return found[0]


def put(text, *pairs):
    """Puts the drill's own names in place of the handbook's. Each must be there: else the handbook has changed."""
    for old, new in pairs:
        if old not in text:
            raise Missing("%r isn't in the handbook's commands:\n%s" % (old, text))
        text = text.replace(old, new)
    return text


def count(text):
    """How many commands somebody types: without what goes into a file, and without continued lines."""
    commands, end = 0, None
    continued = False
    for line in text.splitlines():
        if end is not None:
            end = None if line.strip() == end else end
            continue
        if line.strip() and not line.lstrip().startswith("#") and not continued:
            commands += 1
        continued = line.endswith("\\")
        found = re.search(r"<<'?(\w+)'?", line)
        end = found.group(1) if found else None
    return commands
