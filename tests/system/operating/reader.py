"""A reader of the manual: finds the examples of a page, pastes them into a shell, and compares what they print."""

import os
import re
import subprocess
import textwrap
from pathlib import Path

import cases

TIMEOUT_S = 300
FENCED = re.compile(r"^( *)```(\w*)\n(.*?)^\1```$", re.M | re.S)
INDENTED = re.compile(r"(?<=\n\n)(?:    .*\n)+")
# What differs from run to run: a regular expression for the page's text, and one for the output.
VARYING = (
    (r'(?<="index":)\d+|(?<="commit_timestamp":)\d+|\bN\b', r"\d+"),
    (r"\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-]\d\d:\d\d)", r"\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-]\d\d:\d\d)"),
    (r"(?<=\|) +\d+(?= \| \d{4}-)", r" +\d+"),     # a request number in rqctl history
    (r"[0-9a-f]{8}-[0-9a-f-]{27}", r"[0-9a-f]{8}-[0-9a-f-]{27}"),
    (r"\bNAME\b", r"[\w~]+"),
    (r"\bTOKEN\b", r"rq_[0-9a-f]{16}_[0-9A-Za-z]{22}"),
    (r"\bID\b", r"[0-9a-f]{16}"),
    (r"(?m:^\.\.\.\n)", r"(?:.*\n)*"),
)


def blocks(page):
    """The code blocks of a page, as (language, text). An indented block has the language "indented"."""
    text = Path(cases.ROOT, page).read_text(encoding="utf-8")
    found = [(block.start(), block[2], block[3]) for block in FENCED.finditer(text)]
    prose = FENCED.sub(lambda block: "x" * len(block[0]), text)
    found += [(block.start(), "indented", block[0]) for block in INDENTED.finditer(prose)]
    return [(language, textwrap.dedent(code)) for _, language, code in sorted(found)]


def as_pattern(shown):
    """A regular expression for the output that a page shows. A line "..." stands for any lines."""
    parts = re.split("|".join(f"({in_page})" for in_page, _ in VARYING), shown)
    pattern = ""
    for at, part in enumerate(parts):
        group = at % (len(VARYING) + 1)
        if part is not None:
            pattern += VARYING[group - 1][1] if group else re.escape(part)
    return pattern


class Reader:
    """One shell in one directory. Variables last from one command to the next."""

    def __init__(self, c, directory, addresses, **variables):
        """addresses: the test's own, by those in the manual."""
        self.c, self.directory, self.addresses = c, Path(directory), addresses
        self.directory.mkdir(exist_ok=True)
        (self.directory / ".curlrc").write_text("no-progress-meter\n")
        self.initial = {**os.environ, "HOME": str(directory), "CURL_HOME": str(directory), "no_proxy": "*",
                        "PATH": os.path.dirname(c.args.rqd) + os.pathsep + os.environ["PATH"], **variables}
        self.new_shell()

    def new_shell(self):
        self.env = dict(self.initial)

    def localized(self, text):
        return re.sub("|".join(map(re.escape, self.addresses)), lambda found: self.addresses[found[0]], text)

    def run(self, commands):
        """Returns the output. Each command must succeed, and so must each request of curl."""
        saved = self.directory / ".variables"
        script = ('curl() { case " $* " in *" -f "*) command curl "$@" ;; *) command curl --fail-with-body "$@" ;; esac; }\n'
                  f"{self.localized(commands)}\nenv -0 >'{saved}'")
        done = subprocess.run(["bash", "-aeu", "-o", "pipefail", "-c", script], cwd=self.directory, env=self.env, start_new_session=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT_S, check=False)
        self.c.need(done.returncode == 0, f"{commands} exits with {done.returncode}: {done.stdout[-3000:]}")
        self.env = dict(entry.split("=", 1) for entry in saved.read_text().split("\0") if entry and not entry.startswith("BASH_FUNC_"))
        return done.stdout.strip()

    def paste(self, block):
        """Runs a block. Lines that begin with "# " are the whole output of the command before them."""
        for commands, comments in re.findall(r"^((?:(?!# ).*\n)+)((?:# .*\n)*)", block, re.M):
            if not comments:
                self.run_unseen(commands)
                continue
            *earlier, last = split_commands(commands)
            if earlier:
                self.run_unseen("".join(earlier))
            output, shown = self.run(last), re.sub(r"^# ", "", self.localized(comments), flags=re.M)
            self.c.check(re.fullmatch(as_pattern(shown), output + "\n"), f"{last} prints {output!r}, but the page shows {shown!r}")

    def run_unseen(self, commands):
        """For commands whose output the page doesn't show. SQL errors have status 200, so curl doesn't report them."""
        output = self.run(commands)
        self.c.check('"error":' not in output, f"{commands} prints {output[-3000:]!r}")


def split_commands(text):
    """Lines are commands, except in a loop, a here-document or after a backslash."""
    return re.findall(r"^for .*do\n(?:  .*\n)*done\n|^.*<<'END'\n(?:.*\n)*?END\n|^(?:.*\\\n)*.*\n", text, re.M)
