"""docs/reference/settings.md: the catalog of flags, and the options of rq-proxy."""

import itertools
import re

import quantities
from markup import blocks, bullets, codes, fill, prose, sentence, words
from sources import Build, Row, see_also

STATUS_NOTES = {"available": "", "later": "**Not implemented:** only the default is accepted.", "ignored": "**Ignored.**", "no_effect": "**Validated, but ignored.**"}


def variable(prefix: str, name: str) -> str:
    return prefix + name.upper().replace("-", "_")


def split_default(text: str) -> tuple[str, str]:
    """Separates a help text from the default that it ends with, if any."""
    match = re.fullmatch(r"(.*) \(default:? (.*)\)", text)
    return (match[1], match[2]) if match else (text, "")


def default_of(flag: Row) -> str:
    value = flag["default"]
    if flag["type"] == "size" and value.isdigit() and int(value) > 0:
        return f"`{value}` ({quantities.show('size', int(value))})"
    return f"`{value}`" if value else prose(split_default(flag["help"])[1]) or "not set"


def range_of(flag: Row) -> str:
    if flag["choices"]:
        return "Values: " + codes(flag["choices"].split("|"))
    if flag["type"] in ("bool", "string"):
        return ""
    low, high = (quantities.show(flag["type"], flag[end]) for end in ("min", "max"))
    return words("Range:", "0, or" if flag["zero_off"] else "", f"{low} to {high}" if flag["max"] else f"{low} or more")


def node_setting(flag: Row, link: str) -> str:
    name = flag["name"]
    value = flag["value"] or ("true" if flag["default"] == "false" else "false")
    argument = {"true": "", "false": "=false"}.get(value, f" {value}")
    text = words(STATUS_NOTES[flag["status"]], sentence(prose(split_default(flag["help"])[0])), link)
    return blocks(f"### `{name}`", text, bullets([
        f"Default: {default_of(flag)}", range_of(flag), "" if flag["not_in_file"] else f"File: `{name} = {value}`",
        f"Environment: `{variable('RQ_', name)}={value}`", f"Flag: `-{name}{argument}`"]))


def proxy_settings(build: Build) -> str:
    output = build.run("bin/rq-proxy", "--help")
    parts = [bullets(f"`{name}`: {sentence(text)}" for name, text in re.findall(r"^  (--\S+)\n +(.*)", output, re.M))]
    for name, value, description in re.findall(r"^  -(\w\S*) (.*)\n +(.*)", output, re.M):
        text, default = split_default(description)
        shown = prose(default) if " " in default else f"`{default}`" if default else "not set"
        parts += [f"### rq-proxy `{name}`", sentence(prose(text)),
                  bullets([f"Default: {shown}", f"Environment: `{variable('RQ_PROXY_', name)}={value}`", f"Flag: `-{name} {value}`"])]
    return blocks(*parts)


def render(build: Build, template: str) -> str:
    flags = build.table("flags")
    links = see_also("settings", flags)
    available = [flag for flag in flags.values() if flag["status"] == "available" and not flag["command_line_only"]]
    groups = [blocks(f"## {title}", *(node_setting(flag, links[flag["name"]]) for flag in group))
              for title, group in itertools.groupby(available, lambda flag: flag["group"])]
    return fill(template, node=blocks(*groups), proxy=proxy_settings(build),
                common=", ".join(f"[`{flag['name']}`](#{flag['name']})" for flag in available if flag["common"]) + ".",
                actions=bullets(f"`--{name}`: {prose(flag['help'])}" for name, flag in flags.items() if flag["command_line_only"]),
                without_effect=blocks(*(node_setting(flag, links[name]) for name, flag in flags.items() if flag["status"] != "available")))
