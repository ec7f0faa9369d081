"""docs/reference/errors.md: the codes and effects of proto/error_code.h, with the causes in docs/openapi.yaml."""

from markup import codes, fill, table
from sources import Build, openapi, require_same


def render(build: Build, template: str) -> str:
    errors = build.table("errors")
    own = [name for name in errors if not name.startswith("SQLITE_")]
    causes = openapi()["components"]["schemas"]["ErrorCode"]["x-enumDescriptions"]
    require_same(own, causes, "proto/error_code.h and x-enumDescriptions in docs/openapi.yaml")
    return fill(template, codes=table(["code", "effect", "cause"], ([f"`{name}`", errors[name]["effect"], causes[name]] for name in own)),
                sqlite_codes=codes(name for name in errors if name not in own) + ".")
