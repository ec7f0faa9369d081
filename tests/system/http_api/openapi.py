#!/usr/bin/env python3
"""Holds a node against docs/openapi.yaml: schemathesis sends what the description allows, and what it forbids, and looks at
the answers. It is installed into build/schemathesis at the first run. The same seed sends the same requests.
"""
import argparse
import os
import subprocess
import sys
import venv

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from rqnode import Node, exit_on_sigterm

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
FOLDER = os.path.join(SOURCE, "build", "schemathesis")
VERSION = "schemathesis==4.32.5"
CHECKS = ("status_code_conformance", "content_type_conformance", "response_headers_conformance", "response_schema_conformance", "allow_header_conformance")
# The first three have no end, after the fourth the node refuses the others, and Protobuf can't be made from a description.
LEFT_OUT = ("readChanges", "readAllChanges", "hranaSocket", "drain", "hrana3ProtobufPipeline", "hrana3ProtobufCursor")


def program():
    path = os.path.join(FOLDER, "bin", "schemathesis")
    if not os.path.exists(path):
        venv.create(FOLDER, with_pip=True)
        subprocess.run([os.path.join(FOLDER, "bin", "pip"), "install", "-q", VERSION], check=True)
    return path


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", required=True)
    parser.add_argument("--seconds", type=int, default=120)
    parser.add_argument("--seed", type=int, default=1)
    args = parser.parse_args()
    exit_on_sigterm()
    command = [program(), "run", os.path.join(SOURCE, "docs", "openapi.yaml"), "--checks", ",".join(CHECKS), "--phases", "examples,coverage,fuzzing",
               "--max-time", str(args.seconds), "--seed", str(args.seed), "--max-redirects", "0", "--request-timeout", "40", "--continue-on-failure",
               "--warnings", "off", "--no-color"]
    for name in LEFT_OUT:
        command += ["--exclude-operation-id", name]
    node = Node(args.rqd, flags=("-transaction-turn-timeout", "100ms", "-transaction-idle-timeout", "5s"))
    try:
        node.start()
        node.wait_ready()
        # Its cache of examples is written where it runs.
        code = subprocess.run([*command, "--url", f"http://{node.address()}"], cwd=node.work_dir, check=False, timeout=args.seconds + 300).returncode
        alive = node.client().request("GET", "/readyz", timeout=30).status == 200
        print("The node is ready" if alive else f"The node isn't ready any more:\n{node.log()[-4000:]}")
    finally:
        node.kill_tree()
        node.remove()
    return code or not alive


if __name__ == "__main__":
    sys.exit(main())
