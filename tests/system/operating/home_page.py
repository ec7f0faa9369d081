#!/usr/bin/env python3
"""Runs the example on the manual's home page, with only its ports changed."""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from rqnode import free_port


def the_example(c):
    (script,) = re.findall(r"^```sh\n(.*?)^```", Path(cases.ROOT, "docs/README.md").read_text(encoding="utf-8"), re.M | re.S)
    script = re.sub(r"localhost:\d+", lambda _: f"localhost:{free_port(2)}", script)
    with tempfile.TemporaryDirectory(prefix="rqtest-") as directory:
        environment = {**os.environ, "HOME": directory, "no_proxy": "*", "RQ_PROXY_LISTEN": f"localhost:{free_port()}",
                       "PATH": os.path.dirname(os.path.abspath(c.args.rqd)) + os.pathsep + os.environ["PATH"]}

        def shell(text):
            return subprocess.run(["sh", "-ec", text], cwd=directory, env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                                  text=True, timeout=300, check=False)

        try:
            done = shell(script)
        finally:
            shell("rqctl stop")
    printed = "".join(re.findall(r"^# (.*\n)", script, re.M))
    c.check(done.returncode == 0 and printed and printed in done.stdout, done.stdout + done.stderr)


if __name__ == "__main__":
    sys.exit(cases.main([the_example], cases.Case, cases.arguments(__doc__).parse_args()))
