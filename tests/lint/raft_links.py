#!/usr/bin/env python3
"""The core of Raft calls nothing but rq_assert() and what a compiler inserts, and has no state of its own. Usage: raft_links.py librq_raft.a"""

import re
import subprocess
import sys

ALLOWED = {"memcpy", "memmove", "memset", "memcmp", "rq_assert_failed", "__stack_chk_fail"}
INSTRUMENTATION = re.compile(r"__(asan|ubsan|tsan|gcov0?)[_.]")


def symbols(option: str) -> list[tuple[str, str]]:
    """Kind and name of each, except those that a sanitizer or gcov has added."""
    text = subprocess.run(["nm", option, sys.argv[1]], capture_output=True, text=True, check=True).stdout
    return [(kind, name) for kind, name in re.findall(r" ([A-Za-z]) (\S+)$", text, re.M) if not INSTRUMENTATION.match(name)]


def main() -> int:
    defined = symbols("--defined-only")
    needed = {re.sub(r"^__(\w+)_chk$", r"\1", name) for _, name in symbols("--undefined-only")}
    called = sorted(needed - {name for _, name in defined} - ALLOWED)
    state = sorted(name for kind, name in defined if kind in "DdBb")
    print("it calls %s, and has writable data: %s" % (called, state))
    return int(not defined or bool(called or state))


if __name__ == "__main__":
    sys.exit(main())
