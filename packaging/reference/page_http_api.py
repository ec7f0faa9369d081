"""docs/reference/http-api.md: the operations of docs/openapi.yaml, grouped by their tags."""

import collections
from typing import NamedTuple

import api_schemas
from api_rules import Rules
from api_schemas import reference_name, resolved, type_of
from markup import anchor, blocks, bullets, codes, fill, sentence, table, words
from sources import Build, Row, openapi, require_same

SHARED_FROM = 3  # a parameter of this many paths is described only once


class Operation(NamedTuple):
    method: str
    path: str
    spec: Row
    parameters: list[Row]
    has_head: bool


def operations() -> list[Operation]:
    return [Operation(method.upper(), path, spec, item.get("parameters", []) + spec.get("parameters", []), method == "get" and "head" in item)
            for path, item in openapi()["paths"].items() for method, spec in item.items() if method not in ("parameters", "head")]


def shared_parameters(listed: list[Operation]) -> dict[str, Row]:
    uses = {(reference_name(node), op.path) for op in listed for node in op.parameters}
    counts = collections.Counter(name for name, _ in uses)
    return {name: spec for name, spec in openapi()["components"]["parameters"].items() if counts[name] >= SHARED_FROM and spec["in"] != "path"}


def parameter(spec: Row) -> str:
    schema = spec["schema"]
    notes = [spec["in"] if spec["in"] != "query" else "required" if spec.get("required") else "",
             "" if schema.get("type") in ("boolean", "string") and "enum" not in schema else type_of(schema),
             "*rq*" if spec.get("x-rq-extension") else ""]
    note = "; ".join(filter(None, notes))
    return words(words(f"`{spec['name']}`", note and f"({note})") + ":", sentence(spec["description"]), api_schemas.default_of(schema))


def json_schema(message: Row) -> Row:
    """The schema of a body or response; empty if it says nothing about the content."""
    schema: Row = message.get("content", {}).get("application/json", {}).get("schema", {})
    return {} if reference_name(schema) == "Document" else schema


def message_text(message: Row) -> str:
    schema = json_schema(message)
    text = words(sentence(message.get("description", "")), "A JSON object." if "properties" in schema else f"JSON ({type_of(schema)})." if schema else "")
    return f"{text}\n{api_schemas.fields(schema, '    ')}".rstrip()


def permission(op: Operation, rules: Rules) -> str:
    needed = codes(name for scheme in op.spec["security"] for name in scheme.get("basic", []))
    if not needed:
        return "**Permission:** none."
    of_cluster_user = rules.requirement(op.method, op.path)
    return words(f"**Permission:** {needed}.", "" if of_cluster_user == needed else f"A [cluster user](#users) needs {of_cluster_user}.")


def endpoint(op: Operation, shared: dict[str, Row], rules: Rules) -> str:
    facts = [permission(op, rules)]
    if own := [resolved(node) for node in op.parameters if reference_name(node) not in shared and "description" in resolved(node)]:
        facts.append("\n    - ".join(["**Parameters:**", *map(parameter, own)]))
    if common := [resolved(node)["name"] for node in op.parameters if reference_name(node) in shared]:
        facts.append(f"**[Common parameters](#query-parameters):** {codes(common)}.")
    if body := resolved(op.spec.get("requestBody", {})):
        facts.append(f"**{'Body' if body.get('required') else 'Optional body'}:** {message_text(body) or codes(body['content'])}")
    facts += [f"**{status}:** {message_text(response)}" for status, response in sorted(op.spec["responses"].items()) if "$ref" not in response]
    return blocks(f"### `{op.method} {op.path}`", words(sentence(op.spec["summary"]), "`HEAD` is also supported." if op.has_head else ""),
                  bullets(facts), op.spec.get("description", ""))


def render(build: Build, template: str) -> str:
    listed, tags, rules = operations(), openapi()["tags"], Rules(build)
    require_same((tag["name"] for tag in tags), (name for op in listed for name in op.spec.get("tags", [f"{op.path} (no tag)"])),
                 "the declared and the used tags of docs/openapi.yaml")
    shared, index, sections = shared_parameters(listed), [], []
    for tag in tags:
        group = [op for op in listed if tag["name"] in op.spec["tags"]]
        paths = dict.fromkeys(op.path.partition("/{")[0] for op in group)
        index.append(f"[{tag['name']}]({anchor(tag['name'])}): {codes(paths)}")
        sections += [f"## {tag['name']}", tag.get("description", ""), *(endpoint(op, shared, rules) for op in group)]
    responses = {(status.replace("default", "any"), resolved(node)["description"]) for op in listed for status, node in op.spec["responses"].items() if "$ref" in node}
    return fill(template, paths=bullets(index), endpoints=blocks(*sections), objects=api_schemas.objects(),
                shared_parameters=bullets(sorted(map(parameter, shared.values()), key=str.lower)),
                shared_responses=table(["status", "meaning"], sorted(responses)))
