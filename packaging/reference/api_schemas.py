"""Describes the JSON schemas of docs/openapi.yaml."""

import json

from markup import anchor, blocks, codes, sentence, words
from sources import Row, openapi

# Schemas that the manual explains in prose.
EXPLAINED = {"Statements": "[statements](#request-bodies)", "ErrorCode": "[error code](reference/errors.md)", "Duration": "duration"}


def reference_name(node: Row) -> str:
    return str(node.get("$ref", "")).rpartition("/")[2]


def resolved(node: Row) -> Row:
    if "$ref" not in node:
        return node
    *_, section, name = node["$ref"].split("/")
    return {**openapi()["components"][section][name], **{key: value for key, value in node.items() if key != "$ref"}}


def type_of(node: Row) -> str:
    name, schema = reference_name(node), resolved(node)
    if name in EXPLAINED:
        return EXPLAINED[name]
    if name and "properties" in schema:
        return f"[{name}]({anchor(name + ' object')})"
    if "anyOf" in schema:
        return " or ".join(dict.fromkeys(map(type_of, schema["anyOf"])))
    if "enum" in schema:
        return codes(schema["enum"])
    if "const" in schema:
        return f"`{json.dumps(schema['const'])}`"
    if schema.get("items"):
        return f"array of {type_of(schema['items'])}"
    if schema.get("additionalProperties"):
        return f"map of {type_of(schema['additionalProperties'])}"
    kind = schema.get("format") or schema.get("type", "any")
    return kind if isinstance(kind, str) else " or ".join(kind)


def default_of(schema: Row) -> str:
    return "Default: `%s`." % json.dumps(schema["default"]).strip('"') if "default" in schema else ""


def fields(schema: Row, indent: str = "") -> str:
    """Lists the fields of an inline object. Named objects have their own sections."""
    lines = []
    for name, field in schema.get("properties", {}).items():
        described = field if reference_name(field) in EXPLAINED else resolved(field)
        text = words(sentence(described.get("description", "")), default_of(field))
        required = "; required" if name in schema.get("required", []) else ""
        lines += [f"{indent}- `{name}` ({type_of(field)}{required}){text and ': ' + text}", fields(field.get("items", field), indent + "    ")]
    return "\n".join(line for line in lines if line)


def objects() -> str:
    return blocks(*(blocks(f"### {name} object", sentence(schema.get("description", "")), fields(schema))
                    for name, schema in sorted(openapi()["components"]["schemas"].items()) if "properties" in schema))
