"""docs/reference/limits.md: the rows of limits.toml, with numbers from the flags, the resource table and the C constants."""

import re

import quantities
from compiler import Compiler
from markup import bullets, capitalized, fill, sentence, table
from sources import Build, Row, SourceError, declaration

CONSTANT = re.compile(r"\{(count|size|s|ms|us) (\S+) ([^}]+)\}")


def kind_of(resource: Row) -> str:
    return "size" if resource["is_bytes"] else "count"


def with_numbers(build: Build, text: str) -> str:
    """Replaces the placeholders that limits.toml describes."""
    flags, resources = build.table("flags"), build.table("resources")
    values = Compiler(build).evaluate((file, expression) for _, file, expression in CONSTANT.findall(text))

    def number(match: re.Match[str]) -> str:
        if constant := CONSTANT.fullmatch(match[0]):
            unit, value = constant[1], values[constant[2], constant[3]]
            return quantities.show("duration", value * quantities.DURATIONS[unit]) if unit in quantities.DURATIONS else quantities.show(unit, value)
        source, _, rest = match[1].partition(" ")
        name, _, divisor = rest.partition(" / ")
        if source == "flag" and name in flags:
            return quantities.show(flags[name]["type"], quantities.parse(flags[name]["default"]) // int(divisor or 1))
        names = rest.split(" + ")
        if source == "resource" and set(names) <= resources.keys():
            return quantities.show(kind_of(resources[names[0]]), sum(resources[name]["limit"] for name in names))
        raise SourceError(f"packaging/reference/limits.toml: {match[0]} names no flag, resource or constant")

    return re.sub(r"\{([^}]*)\}", number, text)


def limit_table(rows: list[Row]) -> str:
    columns = {key: title for key, title in (("item", "item"), ("limit", "limit"), ("exceeded", "when exceeded")) if any(key in row for row in rows)}
    return table(list(columns.values()), ([row.get(key, "") for key in columns] for row in rows))


def resource_row(row: Row) -> list[str]:
    limit = quantities.show(kind_of(row), row["limit"]) if row["limit"] else f"`{row['flag']}`" if row["flag"] else "see above"
    is_round = row["limit"] and not (row["is_bytes"] and row["reserve"] % quantities.SIZES["MiB"])
    return [f"{row['what']} (`{row['name']}`)", limit, quantities.show(kind_of(row), row["reserve"]) if is_round else f"{row['reserve_percent']} %"]


def resource_table(build: Build, of_proxy: bool) -> str:
    rows = [row for name, row in build.table("resources").items() if name.startswith("proxy_") == of_proxy]
    return table(["resource, and its name in the status", "one database", "reserve"], map(resource_row, rows))


def render(build: Build, template: str) -> str:
    tables = declaration("limits.toml")
    common = bullets(f"**{capitalized(row['item'])}:** {row['limit']}.\n    - When exceeded: {sentence(row['exceeded'])}\n    - {sentence(row['fix'])}"
                     for rows in tables.values() for row in rows if "fix" in row)
    text = fill(template, common=common, resources=resource_table(build, False), proxy_resources=resource_table(build, True),
                **{name: limit_table(rows) for name, rows in tables.items()})
    flags = build.table("flags")
    return re.sub(r"(?<!\[)`-([\w-]+)`", lambda m: f"[{m[0]}](reference/settings.md#{m[1]})" if m[1] in flags else m[0], with_numbers(build, text))
