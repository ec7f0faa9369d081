"""What each endpoint requires of a user managed by access control, from the table of routes."""

import re

from compiler import Compiler
from markup import codes
from sources import Build, SourceError

TABLE = "proto/http_routes.h"
WORDING = {
    "ANYBODY": "no permission",
    "CLUSTER": "{}",
    "TENANT": "{}, or any grant",
    "GRANT": "grants on the tables that the request uses",
    "DB": "{} on the database",
    "STATISTICS": "`status`, and `select` on the database",
    "COMPARISON": "`status`, `snapshot`",
}


class Rules:
    def __init__(self, build: Build) -> None:
        self.rows = Compiler(build).macro_table(TABLE, "HTTP_ROUTES", 6)

    def requirement(self, method: str, path: str) -> str:
        """The first matching row applies, as in the gateway."""
        for _, quoted, match, methods, _, rule in self.rows:
            own = quoted.strip('"')
            if (path == own or (match == "PREFIX" and path.startswith(own))) and (methods == "ANY" or method in methods.split(" | ")):
                kind, *names = re.findall(r"\w{2,}", rule)
                if kind not in WORDING:
                    raise SourceError(f"packaging/reference/api_rules.py has no wording for the rule {kind}")
                return WORDING[kind].format(codes(name.lower().replace("_", "-") for name in names))
        raise SourceError(f"{TABLE} has no row for {method} {path}")
