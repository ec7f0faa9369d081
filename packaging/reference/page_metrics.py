"""docs/reference/metrics.md: the gateway's tables of metrics and alarms."""

import itertools

from markup import blocks, codes, fill, prose, sentence, words
from sources import Build, Row, see_also


def metric(row: Row) -> str:
    return blocks(f"### `{row['name']}`", sentence(prose(row["help"])),
                  words(f"Type: {row['type'].lower()}.", row["labels"] and f"Labels: {codes(row['labels'].split())}."))


def alarm(row: Row, link: str) -> str:
    problem, detail, remedy = (sentence(prose(row[key] or "")) for key in ("problem", "detail", "remedy"))
    return blocks(f"### `{row['name']}`", words(f"**{sentence(row['level'])}**", problem, detail), words("Remedy:", remedy, link))


def render(build: Build, template: str) -> str:
    groups = itertools.groupby(build.table("metrics").values(), lambda row: row["group"])
    alarms = build.table("alarms")
    links = see_also("alarms", alarms)
    return fill(template, metrics=blocks(*(blocks(f"## {title}", *map(metric, rows)) for title, rows in groups)),
                alarms=blocks(*(alarm(row, links[name]) for name, row in alarms.items())))
