"""docs/reference/commands.md: the commands and options that the programs print, with the descriptions of rqctl's man page."""

import re

import help_text
import man_page
from help_text import Entry, option_list
from markup import anchor, blocks, bullets, fenced, fill, prose, sentence
from sources import ROOT, Build, require_same, see_also


def name_of(command: Entry) -> str:
    return re.split(r" [A-Z\[]", command.term)[0]


def rqctl_command(build: Build, command: Entry, description: str) -> str:
    name = name_of(command)
    text = build.run("bin/rqctl", *name.split(), "--help")
    # In the overview, a long synopsis can look like a shorter one with a description.
    synopsis = text.partition("\n")[0].removeprefix("Usage: rqctl [options] ").strip()
    options = help_text.sections(text)["Options"]
    own = [option for option in options if option.term not in ("-h, --help", "-j, --json") and f"- `{option.term}`:" not in description]
    has_json = any(option.term == "-j, --json" for option in options)
    separator = "\n" if description.splitlines()[-1].startswith("- ") else "\n\n"
    return blocks(f"### rqctl {name}", fenced(f"rqctl {synopsis}"), description + separator + option_list(own),
                  "" if has_json else "This command has no `--json` output.")


def rqctl_commands(build: Build, groups: dict[str, list[Entry]]) -> str:
    source = (ROOT / "packaging/man/rqctl.1.in").read_text(encoding="utf-8")
    names = [name_of(command) for commands in groups.values() for command in commands]
    descriptions, introductions = man_page.descriptions(source, "rqctl", names), man_page.introductions(source, "rqctl")
    require_same(names, descriptions, "rqctl --help and packaging/man/rqctl.1.in")
    links, parts = see_also("commands", names), []
    for title, commands in groups.items():
        parts += [f"## {title}", introductions.get(title, "")]
        for command in commands:
            parts += [rqctl_command(build, command, descriptions[name_of(command)]), links[name_of(command)]]
    return blocks(*parts)


def dot_commands(build: Build) -> str:
    # .help needs no node. The socket does not exist, so that a node on this machine is never contacted.
    listed, _, notes = build.run("bin/rqsql", "--socket", "none.sock", ".help").partition("\n\n")
    parts = [help_text.to_markdown(notes)]
    for command in help_text.entries(listed):
        parts += [f"### rqsql {command.term.split()[0]}", f"`{command.term}`: {sentence(prose(command.text))}"]
    return blocks(*parts)


def rqd_commands(build: Build) -> str:
    names = re.findall(r"^  rqd ([\w-]+)  ", build.run("bin/rqd", "--help"), re.M)
    return blocks(*(blocks(f"### rqd {name}", help_text.to_markdown(build.run("bin/rqd", name, "--help"))) for name in names if name not in ("help", "version")))


def render(build: Build, template: str) -> str:
    overview = build.run("bin/rqctl", "--help")
    sections = help_text.sections(overview)
    groups = {title: entries for title, entries in sections.items() if not entries[0].term.startswith("-")}
    index = bullets(f"**{title}:** " + ", ".join(f"[{name}]({anchor('rqctl ' + name)})" for name in map(name_of, commands))
                    for title, commands in groups.items())
    *_, host_variable, exit_status = overview.split("\n\n")
    return fill(template, rqctl_index=index, rqctl=rqctl_commands(build, groups),
                rqctl_general=blocks(option_list(sections["General options"]), exit_status),
                connection=blocks(option_list(sections["Connection options"]), prose(host_variable)),
                rqsql=help_text.to_markdown(re.sub(r"Connection:\n(?: .*\n)+\n", "", build.run("bin/rqsql", "--help"))),
                dot_commands=dot_commands(build), rqd=rqd_commands(build))
