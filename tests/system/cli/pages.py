#!/usr/bin/env python3
"""Man pages and completions: that they say what the programs do, that the tools take them, and
that completing a line works in bash and zsh."""

import argparse
import glob
import os
import pty
import re
import select
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from rqnode import HANG, Tally

PROGRAMS = ("rqd", "rq-consensus", "rq-store", "rq-gateway", "rq-backup", "rq-discovery", "rq-cdc")
PAGES = {"rqd.8", "rq-consensus.8", "rq-store.8", "rq-gateway.8", "rq-backup.8", "rq-discovery.8", "rq-cdc.8", "rqd-doctor.8", "rq-proxy.8", "rqsql.1", "rqctl.1", "rq.conf.5", "rq-auth.5"}


def catalog(build):
    """flag -> (default, programs that use it)"""
    out = subprocess.run([os.path.join(build, "man", "rq-flags"), "list"], capture_output=True, text=True, check=True).stdout
    rows = [line.split("\t") for line in out.splitlines()]
    return {name: (default, users.split()) for name, default, users in rows}


def check_flags(t, build, flags):
    for program in PROGRAMS:
        with open(os.path.join(build, "man", program + ".8")) as f:
            page = re.sub(r"^\.Sh COMMANDS\n.*?(?=^\.Sh )", "", f.read(), flags=re.M | re.S)  # check_rqd_commands() reads that
        items = dict(re.findall(r"^\.It Fl -?([a-z][a-z-]*)(?: Ar \S+)?\n((?:[^.\n].*\n)*)", page, re.M))
        wanted = {name for name, (_, users) in flags.items() if program in users}
        t.check(set(items) == wanted, "%s.8 and the catalog differ in %s" % (program, sorted(set(items) ^ wanted)))
        for name in wanted & set(items):
            default = flags[name][0]
            t.check(("Default: %s.\n" % default in items[name]) if default else "Default:" not in items[name],
                    "%s.8: default of -%s" % (program, name))
        shown = subprocess.run([os.path.join(build, "bin", program), "--help-all"], capture_output=True, text=True, check=False).stdout
        helped = set(re.findall(r"^  --?([a-z][a-z-]*)", shown, re.M))
        t.check(helped == wanted, "%s --help-all and the catalog differ in %s" % (program, sorted(helped ^ wanted)))
        t.check(max(map(len, shown.splitlines())) <= 80, "%s --help-all fits 80 columns" % program)


def check_short_help(t, build):
    """rqd --help has the commands and the common flags, and each command has its own help."""
    rqd = os.path.join(build, "bin", "rqd")
    shown = subprocess.run([rqd, "--help"], capture_output=True, text=True, check=False).stdout
    helped = set(re.findall(r"^  --?([a-z][a-z-]*)", shown, re.M))
    t.check({"join", "http-addr", "fk", "help-all"} <= helped and len(helped) < 30 and "ignored" not in shown, "the common flags: %s" % sorted(helped))
    for command in ("doctor", "backup-now", "restore", "verify-backup", "recover", "accept-damage", "links"):
        done = subprocess.run([rqd, command, "--help"], capture_output=True, text=True, check=False)
        t.check("\n  rqd %s " % command in shown, "rqd --help lists %s" % command)
        t.check(done.returncode == 0 and done.stdout.startswith("Usage: rqd " + command) and max(map(len, done.stdout.splitlines())) <= 80, "rqd %s --help: %s" % (command, done))
        t.check(subprocess.run([rqd, "help", command], capture_output=True, text=True, check=False).stdout == done.stdout, "rqd help %s" % command)
    for line, code, wanted in (("help other", 0, "Usage: rqd [flags]"), ("links --foo", 78, "unknown option --foo"), ("links a b", 78, "unexpected argument b"),
                               ("doctor --jsn", 2, "did you mean --json?"), ("doctor --credentials", 2, "did you mean --credentials FILE?")):
        done = subprocess.run([rqd, *line.split()], capture_output=True, text=True, check=False)
        t.check(done.returncode == code and wanted in done.stdout + done.stderr, "rqd %s: %s" % (line, done))


def check_rqd_commands(t, build):
    """rqd.8 lists the options of each command's --help. rqd doctor has a page of its own."""
    rqd = os.path.join(build, "bin", "rqd")
    with open(os.path.join(build, "man", "rqd.8")) as f:
        section = f.read().partition(".Sh COMMANDS\n")[2].partition(".Sh ")[0]
    items = dict(item.split("\n", 1) for item in section.split(".It Cm ")[1:])
    listed = re.findall(r"^  rqd ([a-z-]+)", subprocess.run([rqd, "--help"], capture_output=True, text=True, check=False).stdout, re.M)
    t.check(len(items) > 5 and list(items) == listed, "rqd.8 has the commands %s, and --help %s" % (list(items), listed))
    for command in sorted(set(items) - {"doctor", "help", "version"}):
        shown = subprocess.run([rqd, command, "--help"], capture_output=True, text=True, check=False).stdout
        t.check(re.findall(r"^  --([a-z-]+)", shown, re.M) == re.findall(r"^\.It Fl -([a-z-]+)", items[command], re.M), "rqd.8 has the options of %s" % command)


def check_shell(t, build):
    """rqsql has flags of its own: what it lists, the page and both completions say."""
    root = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
    shown = subprocess.run([os.path.join(build, "bin", "rqsql"), "--help"], capture_output=True, text=True, check=False).stdout
    wanted = set(re.findall(r"--([a-z][a-z-]*)", shown))
    with open(os.path.join(build, "man", "rqsql.1")) as f:
        page = f.read()
    t.check(wanted == {name for line in re.findall(r"^\.It (Fl .*)", page, re.M) for name in re.findall(r" -([a-z][a-z-]+)", line)}, "rqsql.1 has the flags of --help")
    for command in re.findall(r"^ +\{ \"([a-z]+)\", \"", open(os.path.join(root, "services/rqsql/interpreter/commands.c")).read(), re.M):
        t.check(re.search(r"\.%s\b" % command, page), "rqsql.1 has the command .%s" % command)
    for name in ("rqsql.bash", "_rqsql"):
        with open(os.path.join(root, "packaging/completion", name)) as f:
            t.check(wanted == set(re.findall(r"--([a-z][a-z-]*)", f.read().replace("-- ", ""))), "%s has the flags of --help" % name)
    script = "source %s\nCOMP_WORDS=(rqsql --mode = j) COMP_CWORD=3\n_rqsql\necho \"${COMPREPLY[@]}\"" % os.path.join(root, "packaging/completion/rqsql.bash")
    done = subprocess.run(["bash", "--norc", "-c", script], capture_output=True, text=True, check=False)
    t.check(done.stdout == "json\n" and not done.stderr, "bash completes a mode: %r %r" % (done.stdout, done.stderr))
    done = subprocess.run(["zsh", "-n", os.path.join(root, "packaging/completion/_rqsql")], capture_output=True, text=True, check=False)
    t.check(done.returncode == 0, "zsh takes _rqsql: %s" % done.stderr)


def check_control(t, build):
    """rqctl: each command of its help is in its page, each flag in both completions."""
    root = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
    shown = subprocess.run([os.path.join(build, "bin", "rqctl"), "--help"], capture_output=True, text=True, check=False).stdout
    with open(os.path.join(build, "man", "rqctl.1")) as f:
        page = f.read()
    commands = re.findall(r"^  ([a-z]+(?: [a-z-]+)?) ", shown, re.M)
    t.check(len(commands) > 10, "rqctl --help lists commands: %s" % commands)
    for command in commands:
        t.check(re.search(r"^\.It Cm %s\b" % command, page, re.M), "rqctl.1 has %s" % command)
    group = subprocess.run([os.path.join(build, "bin", "rqctl"), "help", "database"], capture_output=True, text=True, check=False).stdout
    t.check(re.findall(r"^  ([a-z]+(?: [a-z-]+)?) ", group, re.M) == [c for c in commands if c.startswith("database ")], "rqctl help database: %s" % group)
    wanted = set(re.findall(r"--([a-z][a-z-]*)", shown))
    for name in ("rqctl.bash", "_rqctl"):
        with open(os.path.join(root, "packaging/completion", name)) as f:
            text = f.read()
        t.check(wanted == set(re.findall(r"--([a-z][a-z-]*)", text.replace("-- ", ""))), "%s has the flags of --help" % name)
        t.check(all(re.search(r"\b%s\b" % command.split()[0], text) for command in commands), "%s has the commands" % name)
    script = "source %s\nCOMP_WORDS=(rqctl lo) COMP_CWORD=1\n_rqctl\necho \"${COMPREPLY[@]}\"" % os.path.join(root, "packaging/completion/rqctl.bash")
    done = subprocess.run(["bash", "--norc", "-c", script], capture_output=True, text=True, check=False)
    t.check(done.stdout == "load logs\n" and not done.stderr, "bash completes a command: %r %r" % (done.stdout, done.stderr))
    t.check(subprocess.run(["zsh", "-n", os.path.join(root, "packaging/completion/_rqctl")], capture_output=True, check=False).returncode == 0, "zsh takes _rqctl")


def check_proxy(t, build):
    """rq-proxy: its page, completions and examples have the flags of --help."""
    def read(*path):
        with open(os.path.join(*path)) as f:
            return f.read()
    packaging = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../packaging")
    shown = subprocess.run([os.path.join(build, "bin", "rq-proxy"), "--help"], capture_output=True, text=True, check=False).stdout
    wanted = dict(re.findall(r"^  --?([a-z-]+).*\n.*?(?:\(default (\S+)\))?$", shown, re.M))
    items = re.findall(r"^\.It Fl -?([a-z-]+)(.*?)(?=^\.It|^\.El)", read(build, "man/rq-proxy.8"), re.M | re.S)
    listed = {name: "".join(re.findall(r"^Default: (\S+)\.$", text, re.M)) for name, text in items}
    t.check(listed == wanted, "rq-proxy.8 and --help differ in %s" % sorted(listed.items() ^ wanted.items()))
    bash_file, zsh_file, fish_file = (os.path.join(packaging, "completion", name) for name in ("rq-proxy.bash", "_rq-proxy", "rq-proxy.fish"))
    for command in (["bash", "--norc", "-c", "source %s; COMP_WORDS=(rq-proxy -) COMP_CWORD=1; _rq_proxy; printf '%%s\\n' \"${COMPREPLY[@]}\"" % bash_file],
                    ["zsh", "-f", "-c", "_arguments() { print -l -- $@ }; source " + zsh_file],
                    ["fish", "--no-config", "-c", "source %s; complete -C 'rq-proxy -'" % fish_file]):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        t.check(set(re.findall(r"^--?([a-z-]+)", done.stdout, re.M)) == set(wanted) and not done.stderr, "%s offers the flags of rq-proxy: %s" % (command[0], done))
    for name in ("proxy/example.conf", "kubernetes/proxy-sidecar.yaml"):
        used = {word.lower().replace("_", "-") for word in re.findall(r"RQ_PROXY_(\w+)", read(packaging, name))}
        t.check(used <= {*wanted, "password"}, "%s sets only variables of rq-proxy: %s" % (name, sorted(used)))


def check_fish(t, build):
    """In the real fish: it takes the files, and offers what they say."""
    root = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
    files = {"rqd": os.path.join(build, "completion/rqd.fish"), **{name: os.path.join(root, "packaging/completion", name + ".fish") for name in ("rqsql", "rqctl")}}
    for line, wanted in (("rqd -log-form", "-log-format"), ("rqd doc", "doctor"), ("rqd doctor --qui", "--quick"), ("rqsql --mode j", "json"), ("rqctl lo", "logs"), ("rqctl leader tr", "transfer")):
        script = "source %s; complete -C '%s'" % (files[line.split()[0]], line)
        done = subprocess.run(["fish", "--no-config", "-c", script], capture_output=True, text=True, check=False)
        t.check(wanted in [offer.split("\t")[0] for offer in done.stdout.splitlines()] and not done.stderr, "fish: %s offers %r %r" % (line, done.stdout, done.stderr))
    for name in ("rqsql", "rqctl"):
        shown = subprocess.run([os.path.join(build, "bin", name), "--help"], capture_output=True, text=True, check=False).stdout
        with open(files[name]) as f:
            t.check(set(re.findall(r"--([a-z][a-z-]*)", shown)) == set(re.findall(r"^complete -c \w+(?: -s \w)? -l ([a-z-]+)", f.read(), re.M)), "%s.fish has the flags of --help" % name)


def check_form(t, build):
    pages = {os.path.basename(path): path for path in glob.glob(os.path.join(build, "man", "*.[1-8]"))}
    t.check(PAGES <= set(pages), "a page for each program and file format: lacks %s" % sorted(PAGES - set(pages)))
    for name, path in pages.items():
        done = subprocess.run(["mandoc", "-T", "lint", "-W", "warning", path], capture_output=True, text=True, check=False)
        t.check(done.returncode == 0, "mandoc takes %s: %s" % (name, done.stdout))
        if shutil.which("groff"):
            done = subprocess.run(["groff", "-mdoc", "-ww", "-z", "-Tutf8", path], capture_output=True, text=True, check=False)
            t.check(done.returncode == 0 and not done.stderr, "groff takes %s: %s" % (name, done.stderr))
        with open(path) as f:
            text = f.read()
        t.check("@FLAGS@" not in text, "%s is filled" % name)
        for title, section in re.findall(r"^\.Xr (rq\S*) (\d)", text, re.M):
            t.check("%s.%s" % (title, section) in pages, "%s: %s(%s) is a page" % (name, title, section))
        t.check(os.path.getsize(path + ".gz") > 0, "%s is compressed" % name)


# ------------------------------------------------------------------ completion

def bash(build, words, cwd):
    """What Tab offers behind these words, as bash has split them."""
    script = ("source %s\nCOMP_WORDS=(%s) COMP_CWORD=%d\n_rq rqd\nprintf '%%s\\n' \"${COMPREPLY[@]}\"\n" %
              (os.path.join(build, "completion", "rqd.bash"), " ".join("'%s'" % w for w in words), len(words) - 1))
    script = script.replace("_rq rqd\n", "_rq %s\n" % words[0])
    done = subprocess.run(["bash", "--norc", "-c", script], capture_output=True, text=True, cwd=cwd, check=False)
    return set(done.stdout.split()), done.stderr


def check_bash(t, build, folder):
    os.makedirs(os.path.join(folder, "data"))
    with open(os.path.join(folder, "rq.conf"), "w"):
        pass
    cases = [
        (["rqd", "-http-a"], {"-http-addr", "-http-adv-addr", "-http-allow-origin"}),
        (["rqd", "--http-ad"], {"--http-addr", "--http-adv-addr"}),
        (["rqd", "--check"], {"--check-config"}),
        (["rqd", "-log-format", ""], {"plain", "json"}),
        (["rqd", "-log-format", "=", "j"], {"json"}),
        (["rqd", "-log-format", "="], {"plain", "json"}),
        (["rqd", "-log-level", "w"], {"warning"}),
        (["rqd", "-config", ""], {"rq.conf", "data"}),
        (["rqd", "-run-dir", ""], {"data"}),
        (["rqd", "-fk", "d"], {"data"}),                # a boolean doesn't take the next word
        (["rqd", "-http-addr", ""], set()),             # nothing to offer
        (["rqd", ""], {"accept-damage", "backup-now", "data", "doctor", "help", "links", "recover", "restore", "verify-backup", "version"}),
        (["rq-store", ""], {"data"}),
        (["rq-store", "-http"], set()),                 # not one of its flags
        (["rq-gateway", "-http-id"], {"-http-idle-timeout"}),
        (["rqd", "-auto-vac"], set()),                  # not available yet: not offered
        (["rqd", "doctor", "--js"], {"--json"}),
        (["rqd", "doctor", "--ca-"], {"--ca-cert"}),
        (["rqd", "doctor", "--ca-cert", ""], {"rq.conf", "data"}),
    ]
    for words, wanted in cases:
        got, errors = bash(build, words, folder)
        t.check(got == wanted and not errors, "bash: %s offers %s, not %s %s" % (" ".join(words), sorted(got), sorted(wanted), errors))


COMPLETIONS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../packaging/completion")
FILES = {"data", "shop.db"}
# A line, and exactly what all shells offer at its end, in a directory with FILES.
OFFERS = [
    ("rqctl --json node dr", {"drain"}),
    ("rqctl --dir node -H db1:4001 --wait=5s clock conf", {"confirm"}),
    ("rqctl --database backup history forg", {"forget"}),
    ("rqctl node drain ", set()),
    ("rqctl mirror --once sh", {"shop.db"}),
    ("rqctl mirror status ", FILES),
    ("rqctl access import ", FILES),
    ("rqctl jwt-key add key ", FILES),
    ("rqctl doctor -- -config ", FILES),
    ("rqctl database read-only shop ", {"off", "on"}),
    ("rqctl database transactions shop ", {"concurrent", "deferred", "immediate"}),
    ("rqctl bench ", {"insert", "mixed", "queue", "read"}),
    ("rqctl bench --level ", {"linearizable", "none", "strong", "weak"}),
    ("rqctl bench --level=st", {"strong"}),
    ("rqctl bench --seconds ", set()),
    ("rqctl init --dir ", {"data"}),
    ("rqctl -c ", FILES),
    ("rqctl undo --stri", {"--strict"}),
    ("rqctl status --w", {"--watch"}),
    ("rqctl -H db1:4001 node drain n1 --po", {"--pod", "--port"}),
    ("rqctl -H db1:4001 node undrain n1 --po", {"--port"}),
    ("rqctl whoami --w", set()),
    ("rqctl mirror shop.db --on", {"--once"}),
    ("rqctl mirror status --on", set()),
    ("rqctl migrate --al", {"--allow", "--alternatives"}),
    ("rqctl --wa", {"--wait", "--watch"}),
    ("rqsql -m ta", {"table", "tabs"}),
    ("rqsql --init ", FILES),
    ("rqsql --branch ", {"new"}),
    ("rqd ver", {"verify-backup", "version"}),
    ("rqd restore --to-", {"--to-index", "--to-time"}),
    ("rqd restore --from ", FILES),
    ("rqd restore --to=sh", {"shop.db"}),
    ("rqd restore --cluster ", set()),
    ("rqd restore --replace da", {"data"}),
    ("rqd verify-backup sh", {"shop.db"}),
    ("rqd verify-backup --ob", {"--object"}),
    ("rqd verify-backup --to-", set()),
    ("rqd recover --rej", {"--rejoin"}),
    ("rqd recover --yes -log-format ", {"json", "plain"}),
    ("rqd accept-damage --datab", {"--database"}),
    ("rqd doctor --credentials ", FILES),
    ("rq-proxy -local-reads ", {"auto", "off", "on"}),
    ("rq-proxy -buffer-dir ", {"data"}),
]


def offers_of_bash(lines, folder, build):
    for line in lines:
        program, words = line.split()[0], re.findall(r"[=:]|[^ =:]+|(?<= )$", line)
        directory, function = (build + "/completion", "rq") if program == "rqd" else (COMPLETIONS, program.replace("-", "_"))
        script = "source %s/%s.bash; COMP_WORDS=(%s) COMP_CWORD=%d; _%s %s; echo \"${COMPREPLY[@]}\"" % (
            directory, program, " ".join("'%s'" % word for word in words), len(words) - 1, function, program)
        yield subprocess.run(["bash", "--norc", "-c", script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=folder, check=False).stdout.split()


def offers_of_fish(lines, folder, build):
    """Fish also offers words that only contain the typed letters, if none begins with them."""
    script = "".join("source %s/%s.fish; " % (COMPLETIONS, program) for program in ("rqctl", "rqsql", "rq-proxy"))
    script += "source %s/completion/rqd.fish; function rqd; end; " % build
    script += "function rqctl; end; function rqsql; end; function rq-proxy; end; " + "".join("complete -C '%s'; echo END; " % line for line in lines)
    output = subprocess.run(["fish", "--no-config", "-c", script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=folder, check=False).stdout
    for line, part in zip(lines, output.split("END\n")):
        offers = [offer.split("\t")[0].split("=")[-1].rstrip("/") for offer in part.splitlines()]
        yield [offer for offer in offers if offer.startswith(re.split("[ =]", line)[-1])]


def offers_of_zsh(lines, folder, build):
    """Zsh completes only on a terminal. A widget inserts all matches into the line, and the program is a function that prints it."""
    # The build comes first, or zsh would take the template _rqd.in for rqd's completion.
    setup = ("fpath=(%s/completion %s $fpath); autoload -Uz compinit; compinit -u -D; zstyle ':completion:*' insert true; "
             "all() { _main_complete; compstate[insert]=all }; zle -C all complete-word all; bindkey '^I' all; "
             "rqd rqctl rqsql rq-proxy() { print -r -- GOT''TEN $* >>../offers }\n" % (build, COMPLETIONS))
    with open(os.path.join(folder, "../.zshrc"), "w") as f:
        f.write(setup)
    main, terminal = pty.openpty()
    with subprocess.Popen(["zsh", "-d", "-i"], stdin=terminal, stdout=terminal, stderr=terminal, cwd=folder, start_new_session=True,
                          env={**os.environ, "TERM": "dumb", "PS1": "READY", "ZDOTDIR": os.path.dirname(folder)}) as shell:
        os.close(terminal)
        for line in [*(line + "\t\n" for line in lines), "exit\n"]:
            seen = b""
            while b"READY" not in seen.rpartition(b"\n")[2] or (line != lines[0] + "\t\n" and b"\n" not in seen):
                if not select.select([main], [], [], HANG)[0]:
                    shell.kill()
                    raise TimeoutError("zsh shows no prompt: %r" % seen)
                seen += os.read(main, 65536)
            os.write(main, line.encode())
    os.close(main)
    with open(os.path.join(folder, "../offers")) as f:
        for line, got in zip(lines, f):
            words = got.split()[len(line.split(" ")) - 1:]
            yield [] if words == line.split(" ")[-1:] else [word.split("=")[-1].rstrip("/") for word in words]  # without a match, the word stays


def check_offers(t, build, folder):
    """In the real shells: OFFERS, and each word of each command in rqctl --help."""
    os.makedirs(os.path.join(folder, "data"))
    with open(os.path.join(folder, "shop.db"), "w"):
        pass
    shown = subprocess.run([os.path.join(build, "bin", "rqctl"), "--help"], capture_output=True, text=True, check=False).stdout
    followers = {}
    for first, second, file in re.findall(r"^  ([a-z][a-z-]*)(?: ([a-z][a-z-]*)| \[?(FILE|DIR|DATA_DIR)\b)?", shown, re.M):
        followers.setdefault("rqctl ", set()).add(first)
        if second or file:
            followers.setdefault("rqctl %s " % first, set()).update([second] if second else FILES)
    wanted = {**followers, **dict(OFFERS)}
    for offers_of in (offers_of_bash, offers_of_fish, offers_of_zsh):
        got = dict(zip(wanted, offers_of(list(wanted), folder, build)))
        for line, words in wanted.items():
            t.check(line in got and set(got[line]) == words, "%s %r: %s, not %s" % (offers_of.__name__, line, got.get(line), sorted(words)))


def check_zsh(t, build, folder):
    """In a real zsh on a terminal: Tab writes what is sure."""
    done = subprocess.run(["zsh", "-n", os.path.join(build, "completion", "_rqd")], capture_output=True, text=True, check=False)
    t.check(done.returncode == 0, "zsh takes _rqd: %s" % done.stderr)
    pid, fd = pty.fork()
    if pid == 0:
        os.chdir(folder)
        os.environ.update(TERM="dumb", PS1="> ", ZDOTDIR=folder)
        os.execvp("zsh", ["zsh", "-f", "-i"])
    seen = b""

    def wait_for(text, seconds=20):
        nonlocal seen
        deadline = time.monotonic() + seconds
        while text not in seen and time.monotonic() < deadline:
            if select.select([fd], [], [], 0.1)[0]:
                try:
                    seen += os.read(fd, 65536)
                except OSError:
                    break
        found = text in seen
        seen = b""
        return found

    try:
        os.write(fd, b"fpath=(%s %s $fpath); autoload -Uz compinit; compinit -u -D; rqd() { print -r -- GOT:$*:END }; functions[rqctl]=$functions[rqd]; echo rea''dy\n" %
                 (os.path.join(build, "completion").encode(), os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../packaging/completion").encode()))
        if not t.check(wait_for(b"ready"), "zsh starts"):
            return
        for line, wanted in ((b"rqd -log-form\t\t\n", b"GOT:-log-format"), (b"rqd -log-level=war\t\n", b"GOT:-log-level=warning"),
                             (b"rqd --check\t\n", b"GOT:--check-config"), (b"rqd doc\t --js\t\n", b"GOT:doctor --json"),
                             (b"rqctl --js\tnode dr\t\n", b"GOT:--json node drain")):
            os.write(fd, line)
            t.check(wait_for(wanted), "zsh: %r becomes %r" % (line, wanted))
    finally:
        os.write(fd, b"\x03\nexit\n")
        os.close(fd)
        os.waitpid(pid, 0)


def check_prefix(t, build, prefix):
    """cmake --install --prefix writes below its prefix only, and leaves a configuration that is there."""
    conf = os.path.join(prefix, "etc/rq/rq.conf")
    os.makedirs(os.path.dirname(conf))
    with open(conf, "w", encoding="utf-8") as f:
        f.write("node-id = mine\n")
    done = subprocess.run(["cmake", "--install", os.path.join(build, "systemd"), "--prefix", prefix], capture_output=True, text=True, check=False)
    files = [line.split(": ", 1)[1] for line in done.stdout.splitlines() if line.startswith(("-- Installing: ", "-- Up-to-date: "))]
    t.check(done.returncode == 0 and any("/etc/" in name for name in files) and all(name.startswith(prefix + "/") for name in files),
            "units and settings are installed below the prefix: %s" % done)
    with open(conf, encoding="utf-8") as f:
        t.check(f.read() == "node-id = mine\n", "the configuration stays")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", required=True, help="build directory")
    build = os.path.abspath(parser.parse_args().build)
    t = Tally()
    check_flags(t, build, catalog(build))
    check_short_help(t, build)
    check_rqd_commands(t, build)
    check_shell(t, build)
    check_control(t, build)
    check_proxy(t, build)
    check_fish(t, build)
    check_form(t, build)
    with tempfile.TemporaryDirectory(prefix="rqtest-") as parent:
        check_bash(t, build, os.path.join(parent, "bash"))
        os.makedirs(os.path.join(parent, "zsh"))
        check_zsh(t, build, os.path.join(parent, "zsh"))
        check_offers(t, build, os.path.join(parent, "offers", "work"))
        check_prefix(t, build, os.path.join(parent, "prefix"))
    return t.finish()


if __name__ == "__main__":
    sys.exit(main())
