"""Rules for the parts of services/consensus. Its README explains them."""

import pathlib
import re

TABLE = "node/parts.h"
COMMENT = re.compile(r"/\*.*?\*/", re.S)
KERNEL_CALLS = ("open|openat|fopen|opendir|fdopendir|stat|fstatat|faccessat|mkdirat|renameat2?|unlinkat|fsync|fdatasync|f?statvfs|"
                "socket|connect|getaddrinfo|eventfd|pthread_create|clock_gettime|getrandom")
PORTS = ("io/log_io.c", "io/log_spare.c", "io/log_writer.c", "peer/peer_resolve.c", "peer/peer_socket.c")
BEFORE_THE_NODE = ("main.c", "commands/", "membership/join_check.c")
# The files that may do what the pattern finds, by the beginning of their paths.
RESERVED = [
    (r"\b(?:struct (?:parts|consensus)\b|(?:parts|consensus) \*)", ("node/", "service.", "main."),
     f"only node/ sees the whole node: name the parts that you need in {TABLE}"),
    (r"(?:->|\w\.)lifecycle(?:\.\w+)? *=(?!=)", (), "only lifecycle_advance() changes the lifecycle"),
    (r"\brefusal_set\(", ("admission/",), "only admission/ refuses a request"),
    (rf"(?<![\w.>])(?:{KERNEL_CALLS})\(", PORTS + BEFORE_THE_NODE, "use a port: the simulator cannot replace the kernel"),
]


def read_sources(service: pathlib.Path) -> dict[str, str]:
    return {str(path.relative_to(service)): COMMENT.sub("", path.read_text()) for path in sorted(service.rglob("*.[ch]"))}


def part_problems(path: str, text: str, needs: list[str]) -> list[str]:
    found = []
    if path.startswith(("node/", "context/")) or "/" not in path:
        found.append(f"{path}: move this part into the directory of its subject")
    for need in needs:
        if not re.search(rf"->{need}\b(?! = {need};)", text):
            found.append(f"{path}: does not use {need}: remove it from the row in {TABLE}")
    return found


def problems(sources: dict[str, str]) -> list[str]:
    rows = {name: re.findall(r"\w+", needs) for name, needs in re.findall(r"\bPART\((\w+),\s+node\b([^)]*)\)", sources[TABLE])}
    any_part = "|".join(rows)
    found = []
    for path, text in sources.items():
        found += [f"{path}: {why}" for pattern, owners, why in RESERVED if not path.startswith(owners) and re.search(pattern, text)]
        for name in re.findall(r"^const part (\w+)_part\b", text, re.M):
            found += part_problems(path, text, rows[name]) if name in rows else [f"{path}: {name} has no row in {TABLE}"]
        # Otherwise a part could reach others that its row does not name.
        if path.endswith(".h") and (field := re.search(rf"\bstruct ({any_part}) \*\w+;", text)):
            found.append(f"{path}: a struct in a header may not point to the part {field[1]}")
    return found
