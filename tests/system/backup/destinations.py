#!/usr/bin/env python3
"""The manual's backup configurations are valid, are what its rqctl commands write, and cover every key.

Only rqctl init and rqd --check-config run. Neither connects to the destination.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from rqnode import free_port

PAGES = [Path(cases.ROOT, "docs/backup-destinations.md").read_text(encoding="utf-8"),
         Path(cases.ROOT, "docs/backup.md").read_text(encoding="utf-8")]
CONFIGURATION = r'```json\n(\{\s*"type".*?)^```'


def shell(c, script, directory):
    """The environment has none of the user's cloud settings."""
    environment = {"HOME": directory, "PATH": os.path.dirname(os.path.abspath(c.args.rqd)) + os.pathsep + os.defpath}
    return subprocess.run(["sh", "-ec", script], cwd=directory, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=120, check=False)


def with_key_files(text, directory):
    """Moves the key files that the text names into the directory."""
    Path(directory, "backup.key").write_text("A" * 43 + "=\n", encoding="utf-8")
    Path(directory, "backup.key").chmod(0o600)
    Path(directory, "gcs.json").write_text("{}", encoding="utf-8")
    return re.sub("/srv/keys|/etc/rq/credentials/backup", os.path.realpath(directory), text)


def configurations_are_valid(c):
    found = [text for page in PAGES for text in re.findall(CONFIGURATION, page, re.M | re.S)]
    c.check(len(found) == 10, f"the pages have {len(found)} configurations")
    with tempfile.TemporaryDirectory(prefix="rqtest-") as directory:
        def check(text):
            Path(directory, "backup.json").write_text(with_key_files(text, directory), encoding="utf-8")
            return shell(c, "rqd --check-config -auto-backup backup.json -auto-restore backup.json data", directory)

        for text in found:
            done = check(text)
            c.check(done.returncode == 0 and "unknown" not in done.stdout, f"{text}: {done.stdout}")
        done = check(found[0].replace('"region"', '"regoin"'))
        c.check(done.returncode != 0 and "regoin" in done.stdout, f"the check notices a mistake: {done.stdout}")


def commands_write_them(c):
    found = re.findall(r"((?:^    [^\n]*\n)+)\n" + CONFIGURATION, PAGES[0], re.M | re.S)
    c.check(len(found) == 9, f"the page has {len(found)} commands")
    with tempfile.TemporaryDirectory(prefix="rqtest-") as directory:
        done = shell(c, f"rqctl init n1=localhost:{free_port(2)} && cp -a cluster new", directory)
        c.need(done.returncode == 0, done.stdout)
        for commands, text in found:
            shutil.rmtree(Path(directory, "cluster"))
            done = shell(c, "cp -a new cluster\n" + with_key_files(commands, directory), directory)
            c.need(done.returncode == 0, f"{commands}: {done.stdout}")
            written = json.loads(Path(directory, "cluster/backup.json").read_text(encoding="utf-8"))
            c.check(written == json.loads(with_key_files(text, directory)), f"{commands}: {written}")


def every_key_is_documented(c):
    source = Path(cases.ROOT, "services/backup/config/backup_file.c").read_text(encoding="utf-8")
    keys = set(re.findall(r'value_(?:needed_text|text|bool|count|duration|object)\(&?\w+, "(\w+)"', source))
    tables = "".join(re.findall(r"^\|.*", "".join(PAGES), re.M))
    missing = sorted(key for key in keys if f"`{key}`" not in tables and f'"{key}"' not in tables)
    c.check(len(keys) > 20 and not missing, f"of {len(keys)} keys, no table has {missing}")


if __name__ == "__main__":
    sys.exit(cases.main([configurations_are_valid, commands_write_them, every_key_is_documented], cases.Case, cases.arguments(__doc__).parse_args()))
