#!/usr/bin/env python3
"""Tests the documented size and count limits at their real size: work at a limit succeeds, and work beyond it is refused.

After each test, the services of its nodes must still be the same processes, and accept a write.
packaging/reference/limits.toml maps the documented limits to tests. Needs 15 GB of free disk space and 8 GB of memory.
"""

import functools
import os
import resource
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../system"))
import cases
import of_clusters
import of_data
import of_hrana
import of_requests
import of_sessions
import of_sql
import of_undo
from limit_case import Case

MODULES = (of_requests, of_sql, of_sessions, of_hrana, of_data, of_clusters, of_undo)


def then_check_nodes(test):
    @functools.wraps(test)
    def both(c):
        test(c)
        c.check_nodes_stayed_up()
    return both


def main():
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    return cases.main([then_check_nodes(test) for module in MODULES for test in module.TESTS], Case, cases.arguments(__doc__).parse_args())


if __name__ == "__main__":
    sys.exit(main())
