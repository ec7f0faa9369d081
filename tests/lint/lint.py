#!/usr/bin/env python3
"""Rules of the tree that a compiler doesn't check: who may include whom, who may
call the kernel, names of files, dead files, unit tests that are missing, links of pages, and names in Python.

docs/internals/style.md gives the reasons. Ends with "N passed, M failed"; a failure names file and line.
"""
import ast
import builtins
import contextlib
import functools
import hashlib
import pathlib
import re
import subprocess
import sys
import itertools

import cited_names
import consensus_rules
import gateway_rules
import markdown_text
import page_rules
import project_files

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCES = sorted(p for top in ("common", "proto", "services") for p in (ROOT / top).rglob("*.[ch]"))
JAVA_SOURCES = [ROOT / name for name in project_files.names(ROOT) if name.endswith(".java")]
INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.M)
FORMATS = "packaging/formats"
COLUMNS = 120
NOT_ON_DISK = {"peer-frames.v1", "peer-frames.v2"} # what nodes say is told by their feature level
problems = []
checks = 0


@functools.cache
def rel(path):
    return path.relative_to(ROOT).as_posix()


def check(ok, text):
    global checks
    checks += 1
    if not ok:
        problems.append(text)


@functools.cache
def includes(path):
    text = path.read_text()
    return [(text.count("\n", 0, m.start()) + 1, m.group(1), m.group(2)) for m in INCLUDE.finditer(text)]


# The client protocols use these headers of proto/, which define no message.
COMMON_MAY_OF_PROTO = {"server": {"error_code.h"}, "hrana": {"arena.h", "error_code.h", "wire.h"}, "json": {"arena.h"}}
CLIENT_USERS = {"rqsql", "rqctl"}  # the programs that may include services/client


def include_direction():
    """common <- proto <- services; a service never includes another. proto/asking sends messages, and so knows sockets."""
    services = {p.name for p in (ROOT / "services").iterdir() if p.is_dir()}
    for path in SOURCES:
        top = rel(path).split("/")
        for line, kind, name in includes(path):
            where = f"{rel(path)}:{line}: includes {name}"
            if kind == "<":
                continue
            if top[0] == "common":
                of_proto = (ROOT / "proto" / name).exists() and name not in COMMON_MAY_OF_PROTO.get(top[1], ())
                check(not name.endswith(".pb-c.h") and "services" not in name and not of_proto,
                      f"{where}, but common knows neither messages nor services")
            elif top[:2] == ["proto", "asking"]:
                check((ROOT / "common" / name).exists() or (ROOT / "proto" / name).exists() or name.endswith(".pb-c.h"),
                      f"{where}, but proto/asking knows no service")
            elif top[0] == "proto":
                check((ROOT / "common" / name).exists() and name.startswith("base/") or (ROOT / "proto" / name).exists()
                      or name.endswith(".pb-c.h"), f"{where}, but proto knows common/base only")
            elif top[1] in CLIENT_USERS and (ROOT / "services/client" / name.removeprefix("client/")).exists():
                check(name.startswith("client/") and ".." not in name, f"{where}: name the library's headers as client/DIRECTORY/FILE")
            else:
                other = [s for s in services - {top[1]} if name.startswith(f"{s}/") or f"/{s}/" in name]
                check(not other, f"{where}: a service never includes another")


RAFT_MAY = {"stdint.h", "stdbool.h", "stddef.h", "string.h", "base/assert.h", "base/err.h"}


def raft_is_pure():
    for path in SOURCES:
        if not rel(path).startswith("services/consensus/raft/"):
            continue
        for line, _, name in includes(path):
            own = (path.parent / pathlib.Path(name).name).exists()
            check(name in RAFT_MAY or own, f"{rel(path)}:{line}: the raft core may not include {name}")


CORE_MAY = {"stdint.h", "stdbool.h", "stddef.h", "stdlib.h", "string.h", "strings.h", "stdio.h", "stdarg.h", "limits.h", "math.h", "errno.h",
            "float.h", "inttypes.h", "ctype.h"}
CORE_MAY_OF_COMMON = {"base/hex.h", "base/address.h", "base/assert.h", "base/base64.h", "base/bytes.h", "base/cleanup.h", "base/checksum.h", "base/duration.h", "base/edit_distance.h", "base/err.h", "base/histogram.h", "base/json_text.h", "base/keyed_hash.h", "base/list.h", "base/rng.h", "base/sql_begin.h", "base/sql_pragma.h", "base/sql_rollback.h", "base/sql_scan.h", "base/sql_split.h", "base/table.h", "base/time_text.h",
                      "base/utf8.h", "share/fair_queue.h", "share/quota.h", "share/resources.h",
                      "server/fields.h", "server/http_method.h", "server/http_metrics.h", "users/permissions.h", "config/rqd_commands.h", "config/config.h"} # RQ_NODE_ID_BYTES_MAX


def core_is_pure():
    """services/*/core decides; files, sockets, clocks, threads and the log are io's."""
    for path in SOURCES:
        if not re.match(r"services/[a-z]+/core/", rel(path)):
            continue
        for line, kind, name in includes(path):
            if kind == "<":
                ok = name in CORE_MAY
            else:
                of_common = (ROOT / "common" / name).exists()
                ok = name in CORE_MAY_OF_COMMON if of_common else name.removeprefix("client/").split("/")[0] in {"core", "raft"} or "/" not in name
            check(ok, f"{rel(path)}:{line}: core/ may not include {name}")


SUBJECTS = re.compile(r"(?:^|(?<=[.:] )|(?<=\*\* )|(?<=- ))(?:\*\*)?(?:Who|What|Whoever) (?!to )[a-z][^?]*?[.:](?: |$)")


def sentences_say_who_acts():
    """In the documents, "Who has refused it checks it anew" is "A node that refused the request checks it again"."""
    for name, text in texts():
        if not name.endswith(".md"):
            continue
        code = False
        for number, line in enumerate(text.split("\n"), 1):
            code ^= line.startswith("```")
            if not code and not line.startswith(("|", "#", "    ")):
                found = SUBJECTS.search(line)
                check(not found, f"{name}:{number}: who acts? \"{found[0] if found else ''}\"")


# Sources whose comments still have such sentences, as most headers do. Strike one off when it is mended.
UNMENDED = ("services/consensus/", "services/store/", "tests/sim/", "tests/unit/consensus/", "tests/unit/store/")


def comments_say_who_acts():
    """The same in the comments of C and Java sources: "What came from a pipe is gone" is "A body from a pipe can't be sent again"."""
    for name, text in texts():
        if not name.endswith((".c", ".java")) or name.startswith(UNMENDED):
            continue
        for comment in re.finditer(r"/\*\*?\s(.*?)\*/", text, re.S):
            found = SUBJECTS.search(re.sub(r"\s*\n[\s*]*", " ", comment[1]))
            if found:
                check(False, f"{name}:{text.count(chr(10), 0, comment.start()) + 1}: who acts? Name the subject of \"{found[0].strip()}\"")


# From top to bottom; the service's own files stand above all of them.
ROOMS = {
    "consensus": ["commands", "node", "status", "leadership", "startup", "requests", "replication", "admission", "storage", "membership",
                  "compare", "snapshot", "witness", "cluster", "context", "peer", "io", "core", "raft"],
    "store": ["commands", "status", "snapshots", "change_readers", "replication", "state", "repair", "retention", "scrub", "requests",
              "registry", "read", "mirrors", "database", "branches", "transactions", "apply", "load", "undo_released", "undo", "execute", "changes", "transfer",
              "compare", "storage", "history", "disk", "sqlite", "core"],
    "backup": ["tasks", "push", "continuous", "upload", "restore", "location", "point_in_time", "chain", "full", "node", "time", "config", "objects"],
    "client": ["commands", "fleet", "options", "sql", "session", "io", "show", "core"],
    "rqsql": ["as_rqlite", "interpreter", "execute", "terminal", "core"],
    "rqctl": ["demo", "bench", "backups", "host", "mirror", "history", "archive", "migrate", "databases", "cluster", "setup", "access", "status", "task"],
    "proxy": ["hrana", "relay", "cluster", "upstream", "state", "core"],
    "gateway": ["api", "hrana", "figures", "alarms", "session", "cluster", "request", "state", "auth", "load", "csv", "json",
                "messages", "core"],
}


# The service's own files, in the same way.
FILES = {
    "client": [],
    "rqsql": ["main", "options", "option_table", "words"],
    "rqctl": ["main", "help", "validation", "tables", "options", "task_table"],
    "backup": ["main", "service"],
    "store": ["main", "service", "dispatch", "watchdog", "databases"],
    "gateway": ["main", "service", "dispatch", "links"],
    "consensus": ["main", "service"],
}


def own_files_depend_downwards():
    """Of the service's own files, too, each uses only those that stand behind it in FILES."""
    for service, order in FILES.items():
        for path in sorted((ROOT / "services" / service).glob("*.[ch]")):
            check(path.stem in order, f"{rel(path)}: FILES in tests/lint/lint.py doesn't say where it stands")
            for line, _, name in includes(path):
                if (path.parent / name).exists() and "/" not in name and path.stem in order:
                    check(pathlib.Path(name).stem in order[order.index(path.stem):], f"{rel(path)}:{line}: may not include {name}, which stands above it")


def rooms_depend_downwards():
    """A folder of a service uses those below it, and never the service's own files."""
    for path in SOURCES:
        top, service, *_ = rel(path).split("/")
        order, room = ROOMS.get(service, []), path.parent.name
        if top != "services" or not order or room == service:
            continue
        check(room in order, f"{rel(path)}: ROOMS in tests/lint/lint.py doesn't say where its folder stands")
        for line, _, name in includes(path):
            used = ROOT / "services" / service / name
            if used.exists() and room in order:
                check(used.parent.name in order[order.index(room):], f"{rel(path)}:{line}: {room}/ may not include {name}, which stands above it")


TOP_FILES_MAX = 10
SMALL_TOPS = ("backup", "client", "consensus", "rqctl", "rqsql")


def tops_are_small():
    """These services keep all but a few sources and headers in subdirectories."""
    for service in SMALL_TOPS:
        count = len(list((ROOT / "services" / service).glob("*.[ch]")))
        check(count <= TOP_FILES_MAX, f"services/{service}: {count} files at its top, and the limit is {TOP_FILES_MAX}: move some into subdirectories")


def libraries_have_one_user():
    """The rest of the code uses these libraries through one place in common."""
    for path in SOURCES:
        for line, _, name in includes(path):
            home = {"curl/curl.h": "common/http/", "systemd/sd-daemon.h": "common/service/", "zmq.h": "common/ipc/ipc_dealer.c"}.get(name, "")
            check(rel(path).startswith(home), f"{rel(path)}:{line}: only {home} may include {name}")


def assertions_stay_on():
    """The packages are built with NDEBUG, which removes libc's assert()."""
    for path in SOURCES:
        text = path.read_text()
        found = re.search(r"<assert\.h>|\bassert(?:_perror)?\(|\bNDEBUG\b", text)
        check(not found, f"{rel(path)}:{text.count(chr(10), 0, found.start()) + 1 if found else 0}: use rq_assert() of base/assert.h, which stays on in the packages")


VERSION_HEADERS = ("common/ipc/ipc_versions.h", "services/consensus/peer/peer_versions.h", "proto/feature_levels.h")
VERSION_NAME = r"[A-Z_]*(?:MINOR|FEATURE_LEVEL|RULES_\d)\w*"
VERSION_DEFINED = re.compile(rf"(?:#define +{VERSION_NAME} +|\b{VERSION_NAME} *= *)\d")
VERSION_COMPARED = re.compile(r"(?:protocol_minor|feature_level)(?:\([^;&|]*?\))?\s*[<>]=?\s*([1-9]\d*|[A-Z]\w+)")


def versions_have_one_home():
    """Each protocol defines its minors or feature levels in one header, and comparisons use those names."""
    known = {name for header in VERSION_HEADERS for name in re.findall(r"(\w+) += \d", (ROOT / header).read_text())}
    for path in SOURCES:
        text = "" if rel(path) in VERSION_HEADERS else path.read_text()
        found = [m for m in VERSION_COMPARED.finditer(text) if m[1] not in known]
        for m in [*found, *VERSION_DEFINED.finditer(text)]:
            check(False, f"{rel(path)}:{text.count(chr(10), 0, m.start()) + 1}: name this version in one of {', '.join(VERSION_HEADERS)}")


def consensus_has_parts():
    found = consensus_rules.problems(consensus_rules.read_sources(ROOT / "services/consensus"))
    check(not found, "\n".join(f"services/consensus/{line}" for line in found))


def gateway_has_layers():
    found = gateway_rules.problems(ROOT / "services/gateway", ROOMS["gateway"])
    found += gateway_rules.refusals_without_code(ROOT / "common/server")
    check(not found, "\n".join(found))


SYSTEM_HARNESS = {"browser.py", "cases.py", "cluster_net.py", "cluster_nodes.py", "conda_programs.py", "database_sockets.py", "guide_form.py", "named_form.py", "proxy_form.py",
                  "quick-cc", "rqnode.py", "rqproxy.py", "slow_link.c", "slow_link.py", "wire.c"}


def system_tests_are_sorted():
    """The top of tests/system has only the harness. No module hides a subject's directory from imports."""
    names = [name.split("/") for name, _ in texts() if name.startswith("tests/")]
    subjects = {parts[2] for parts in names if parts[1] == "system" and len(parts) > 3}
    for parts in names:
        if parts[1] == "system" and len(parts) == 3:
            check(parts[2] in SYSTEM_HARNESS, f"{'/'.join(parts)}: move it into the directory of its subject (tests/README.md)")
        if parts[-1].endswith(".py"):
            check(parts[-1][:-3] not in subjects, f"{'/'.join(parts)}: hides tests/system/{parts[-1][:-3]}/ from imports: rename it")


def file_names():
    for path in (*SOURCES, *JAVA_SOURCES):
        check(path.stem.lower() not in {"util", "utils", "misc", "helper", "helpers", "common"}, f"{rel(path)}: a name that says nothing")


def function_names_are_unique() -> None:
    """The one file links all programs. Its build checks this too, but only in --full."""
    homes: dict[str, str] = {}
    for path in (path for path in SOURCES if path.suffix == ".c" and not path.stem.endswith("_builtin")):
        for name in set(re.findall(r"^(?!static|typedef)\w[\w *]*[ *](\w+)\([^;{]*\) \{", path.read_text(), re.M)) - {"main"}:
            home = homes.setdefault(name, rel(path))
            check(home == rel(path), f"{rel(path)}: {home} also defines {name}()")


def lines_fit():
    """C and Java code and their comments have lines of 120 columns at the most."""
    for path in sorted({*SOURCES, *JAVA_SOURCES, *(ROOT / "tests").rglob("*.[ch]")}):
        wide = [n for n, line in enumerate(path.read_text().split("\n"), 1) if len(line) > COLUMNS]
        check(not wide, f"{rel(path)}:{wide[0] if wide else 0}: {len(wide)} lines over {COLUMNS} columns")


def no_dead_files():
    """Every header is included by somebody; every source is built by a CMakeLists."""
    used = set()
    for path in list(SOURCES) + sorted((ROOT / "tests").rglob("*.[ch]")):
        used.update(pathlib.Path(name).name for _, _, name in includes(path))
    cmake = "\n".join(text for name, text in texts() if name.endswith("CMakeLists.txt") or re.match(r"packaging/[^/]*\.cmake$", name))
    for path in SOURCES:
        if path.suffix == ".h":
            check(path.name in used, f"{rel(path)}: included by nobody")
        else:
            own = (ROOT / "/".join(rel(path).split("/")[:2]) / "CMakeLists.txt")
            by_folder = own.exists() and re.search(rf"\b{path.parent.name}\b", own.read_text())
            check(path.name in cmake or by_folder, f"{rel(path)}: built by nothing")


def core_is_tested():
    """A source in core/ or raft/ has a unit test that includes its header."""
    tested = set()
    for path in (ROOT / "tests").rglob("*.c"):
        tested.update(pathlib.Path(name).stem for _, _, name in includes(path))
        tested.add(path.stem.removeprefix("test_"))
    for path in SOURCES:
        if path.suffix == ".c" and re.match(r"services/[a-z]+/(core|raft)/", rel(path)):
            ok = path.stem in tested or (path.parent.name == "raft" and "raft" in tested)
            check(ok, f"{rel(path)}: no unit test in tests/unit")


def flags_have_an_effect():
    """A flag that is said to be available is read by somebody."""
    catalog, rules = ROOT / "common/config/catalog.c", ROOT / "common/config/rules.c"
    kind = r'^ *(?:TEXT|SWITCH|NUMBER|BYTES|DURATION|ACTION)\("'
    rows = re.findall(kind + r'([a-z-]+)",(.*?)(?=' + kind + r'|^};)', catalog.read_text(), re.M | re.S)
    text = "\n".join(path.read_text() for path in SOURCES if path not in {catalog, rules})
    check(len(rows) > 50, "common/config/catalog.c: its rows look different now, flags can't be checked")
    for name, rest in rows:
        if not re.search(r"\b(LATER|IGNORED|NO_EFFECT)\b", rest):
            check(f'"{name}"' in text, f"common/config/catalog.c: -{name} is available, but nothing reads it")


def log_fields_are_documented():
    """Every field and MESSAGE_ID is in docs/reference/log-events.md, every MESSAGE_ID in the
    catalog of journalctl -x, and the other way round; all are used by somebody."""
    header = ROOT / "common/log/log_fields.h"
    doc = (ROOT / "docs/reference/log-events.md").read_text()
    catalog = (ROOT / "systemd/rq.catalog").read_text()
    used = {name for path in SOURCES if path != header for name in re.findall(r"\bRQ_(?:FIELD|MSG)_\w+", path.read_text())}
    defined = re.findall(r'^#define (RQ_(?:FIELD|MSG)_\w+)\s+"([^"]+)"', header.read_text(), re.M)
    for name, value in defined:
        check(value in doc, f"docs/reference/log-events.md: lacks {value}")
        check(name in used, f"common/log/log_fields.h: {name} is used by nobody")
    values = [value for _, value in defined]
    check(len(set(values)) == len(values), "common/log/log_fields.h: a name or id is there twice")
    ids = {value.removeprefix("MESSAGE_ID=") for value in values if value.startswith("MESSAGE_ID=")}
    explained = re.findall(r"^-- ([0-9a-f]{32})$", catalog, re.M)
    check(set(explained) == ids and len(explained) == len(ids),
          f"systemd/rq.catalog and log_fields.h differ in {', '.join(sorted(set(explained) ^ ids))}")
    told = set(re.findall(r"MESSAGE_ID=([0-9a-f]{32})", doc))
    check(told == ids, f"docs/reference/log-events.md and log_fields.h differ in {', '.join(sorted(told ^ ids))}")
    fields = {value for value in values if value.startswith("RQ_")}
    listed = set(re.findall(r"^\| `(RQ_[A-Z_]+)` \|", doc, re.M))
    check(listed == fields, f"docs/reference/log-events.md and log_fields.h differ in {', '.join(sorted(listed ^ fields))}")
    for name in re.findall(r"@(\w+)@", catalog):
        check(name in fields, f"systemd/rq.catalog: @{name}@ is no field")
    for path in SOURCES:
        check(path == header or "MESSAGE_ID=" not in path.read_text().replace('"MESSAGE_ID=", 11', ""),
              f"{rel(path)}: a MESSAGE_ID belongs into log_fields.h")


def handbook_quotes_lines():
    """The lines that docs/troubleshooting.md tells to look for are written by somebody, and its
    short MESSAGE_IDs exist."""
    part = (ROOT / "docs/troubleshooting.md").read_text()
    ids = re.findall(r"MESSAGE_ID=[0-9a-f]{30}([0-9a-f]{2})", (ROOT / "common/log/log_fields.h").read_text())
    source = re.sub(r'"\s*\n\s*"', "", "\n".join(path.read_text() for path in SOURCES))
    rows = re.findall(r"^\| (.*?) \| (.*?) \|", part, re.M)
    check(len(rows) > 20, "docs/troubleshooting.md: its tables look different now, lines can't be checked")
    for first, second in rows:
        if not re.fullmatch(r"[0-9a-f]{2}(, [0-9a-f]{2})*", second):
            continue
        for short in re.findall(r"\b[0-9a-f]{2}\b", second):
            check(short in ids, f"docs/troubleshooting.md: there is no MESSAGE_ID …{short}")
        for line in re.findall(r"`([^`]+)`", first):
            # What a place holder stands for, and what an error says, is not in the format.
            pieces = re.split(r"…|\"[^\"]*\"|\b(?:DIR|N|n\d|rq-\w+|SIG)\b|[:/]|\d+", line.replace("\u2019", "'"))
            longest = max((piece.strip(" ()") for piece in pieces), key=len)
            check(len(longest) < 8 or longest in source, f"docs/troubleshooting.md: nobody writes \"{longest}\" (of: {line})")


def critical_findings_are_alarms():
    """What rqd doctor calls critical names the alarm that says the same (docs/internals/tools.md#alarms)."""
    table = (ROOT / "services/gateway/alarms/alarms.c").read_text().split("static const row rows[]")[1].split("};")[0]
    alarms = set(re.findall(r'^ {8}\{ "(\w+)"', table, re.M))
    check(len(alarms) > 20, "services/gateway/alarms/alarms.c: the rows of its table aren't found any more")
    doctor = ROOT / "services/doctor"
    for path in [doctor / "main.c", *sorted(doctor.glob("io/*.c"))]:
        if path.name in ("print.c", "check_alarms.c"): # they only pass on what others have judged
            continue
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if re.search(r"FINDING_CRITICAL|\(finding_state\)", line):
                check(False, f"{rel(path)}:{number}: say by which alarm a node tells of this: CRITICAL_AS() or HEALTH_AS() of core/findings.h")
            for alarm in re.findall(r"(?:CRITICAL|HEALTH)_AS\((\w*)", line):
                check(alarm in alarms | {"node_down", "own_arguments"}, f"{rel(path)}:{number}: there is no alarm {alarm}")


def formats_are_announced():
    """Packages refuse a downgrade by RQ_READERS_SINCE: who changes what is on disk says from which version on it can be read."""
    sums = hashlib.sha256()
    for path in sorted(p for p in (ROOT / "tests/golden").rglob("*") if p.is_file() and p.name not in NOT_ON_DISK):
        sums.update(rel(path).encode() + b"\0" + path.read_bytes())
    digest = sums.hexdigest()[:16]
    lines = [line.split() for line in (ROOT / FORMATS).read_text().splitlines() if line and not line.startswith("#")]
    number = lambda version: [int(n) for n in version.split(".")]
    check(all(number(a[0]) < number(b[0]) for a, b in itertools.pairwise(lines)), f"{FORMATS}: versions must rise")
    last, recorded = lines[-1]
    own = re.search(r"set\(RQ_VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text()).group(1)
    since = re.search(r"set\(RQ_READERS_SINCE (\S+)", (ROOT / "CMakeLists.txt").read_text()).group(1)
    remedy = f"replace its last line by \"{own} {digest}\"" if last == own else f"add a line \"{own} {digest}\" and set RQ_READERS_SINCE to {own}"
    check(recorded == digest, f"{FORMATS}: the samples of formats on disk (tests/golden) are others than recorded, so versions before {own} "
                              f"may not read what this one writes: {remedy}")
    check(since == last, f"CMakeLists.txt: RQ_READERS_SINCE is {since}, but {FORMATS} says that the formats are read since {last}")
    check(number(since) <= number(own), f"CMakeLists.txt: RQ_READERS_SINCE {since} is newer than this version, {own}")


@functools.cache
def texts():
    """Name and text of every file in the tree, except those that contain the patterns and deliberate faults."""
    found = []
    for name in project_files.names(ROOT):
        path = ROOT / name
        if path.suffix in {".bin", ".png"} or name in {"tests/lint/lint.py", "tests/lint/cited_names.py", "tests/lint/test_pages.py", "tests/packaging/site_files.py"}:
            continue
        with contextlib.suppress(UnicodeDecodeError):
            found.append((name, path.read_text()))
    return found


def paths_of_one_machine():
    pattern = re.compile(r"(^|[\s\"'(=])/(work|farm|root|home/[a-z]+)/")
    for name, text in texts():
        m = pattern.search(text)
        check(m is None, f"{name}: a path of one machine: {m.group(0) if m else ''}")


HAZARDS = "docs/internals/hazards.md"
BREAK = r"[\s*/#]+" # also between two lines of a comment
CITED = re.compile(rf"\bhazards?{BREAK}(\d+(?:(?:\s?[-–]\s?|,?{BREAK}and{BREAK}|,{BREAK})\d+)*)", re.I)
BY_NUMBER = re.compile(rf"\brules?{BREAK}\d", re.I)


def hazards_have_tests():
    """Each entry of the page has a rule, and names tests that exist or says that there is none. Returns the entries' numbers."""
    entries = re.findall(r"^### (\d+)\. .*\n((?:(?!##).*\n?)*)", (ROOT / HAZARDS).read_text(), re.M)
    numbers = [int(number) for number, _ in entries]
    check(len(numbers) > 30 and numbers == sorted(set(numbers)), f"{HAZARDS}: numbers must rise, and none goes")
    files = [p for p in (ROOT / "tests").rglob("*") if p.suffix in {".c", ".py", ".patch"}]
    for number, text in entries:
        _, _, tests = text.partition("\nTests: ")
        check("\n**Rule:** " in text and (tests or "\nNo test yet" in text), f"{HAZARDS}: {number} lacks its rule or its tests")
        file = ""
        for word in re.findall(r"`([^`]+)`", tests):
            if re.search(r"\.(c|py)$|^\d\d", word): # a file, or a mutant
                found = [p for p in files if f"/{rel(p).removesuffix('.patch')}".endswith(f"/{word}")]
                check(len(found) == 1, f"{HAZARDS}: {number}: {len(found)} files of tests are called {word}")
                file = found[0].read_text() if found else ""
            else:
                check(re.search(rf"\b(?:def|void) {word}\(", file), f"{HAZARDS}: {number}: there is no test {word} in the file before it")
    return set(numbers)


def references_resolve():
    """Who cites a hazard means an entry of the page; a rule by number could be anybody's."""
    known = hazards_have_tests()
    for name, text in texts():
        for m in CITED.finditer(text):
            where = f"{name}:{text.count(chr(10), 0, m.start()) + 1}"
            for first, last in re.findall(r"(\d+)(?:\s?[-–]\s?(\d+))?", m.group(1)):
                missing = set(range(int(first), int(last or first) + 1)) - known
                check(not missing, f"{where}: {HAZARDS} has no entry {', '.join(map(str, sorted(missing)))}")
        m = BY_NUMBER.search(text)
        check(m is None, f"{name}:{text.count(chr(10), 0, m.start()) + 1 if m else 0}: a rule by number: cite an entry of {HAZARDS}, as \"hazard 12\"")


def pages_are_sound():
    files = dict.fromkeys(project_files.names(ROOT), "") | dict(texts())
    check(len(markdown_text.pages(files)) > 20, "the pages aren't found any more")
    for rule in (page_rules.broken_links, page_rules.repeated_sentences, page_rules.incomplete_indexes,
                 cited_names.stale_names, cited_names.stale_decisions):
        found = list(rule(files))
        check(not found, "\n".join(found))


PAGE = re.compile(r"(?<![\w./-])(?<!'s )((?:[\w.-]+/)*[\w-]+\.(?:md|yaml))\b(?!\.in\b)(?:#([\w-]+)|,[\s*/#]+([A-Z][^.;:()]*))?")
HANDBOOK = re.compile(r'"([A-Z][^"]*)" in the (?:handbook|manual)|\bhandbook(?:,| has) "([A-Z][^"]*)"')


def plain(text):
    return re.sub(r"\W+", " ", text).strip().lower()


def pages_that_are_named():
    """Comments and messages name pages that exist, by their path, and places in them: "docs/sql.md, Pragmas", "#pragmas", "Pragmas" in the handbook."""
    named = 0
    handbook = {plain(h) for page in (ROOT / "docs").glob("*.md") for h in markdown_text.headings(page.read_text())}
    for name, text in texts():
        if name.endswith(".md"):
            continue # pages_are_sound() reads them
        where = lambda m: f"{name}:{text.count(chr(10), 0, m.start()) + 1}"
        paths = text.replace('", "', "/") if name.endswith(".py") else text # os.path.join("..", "docs", "sql.md")
        for m in PAGE.finditer(paths):
            page, anchor, words = m.groups()
            if page.endswith(".yaml") and not page.startswith("docs/"):
                continue
            base = ROOT / "docs" if name.startswith("packaging/reference/") else (ROOT / name).parent # as the generator resolves links
            found = next((p for p in (ROOT / page, base / page) if p.is_file()), None)
            named += 1
            check(found, f"{where(m)}: names {page}, which isn't there")
            if found and anchor:
                check(anchor in markdown_text.anchors(found.read_text()), f"{where(m)}: {page} has no heading for #{anchor}")
            if found and words:
                check(any(plain(words).startswith(plain(h.split(",")[0])) for h in markdown_text.headings(found.read_text())), f"{where(m)}: {page} has no heading \"{words}\"")
        for m in HANDBOOK.finditer(re.sub(r'"\s*\n\s*"|\n[\s*#]*', " ", text.replace('\\"', '"'))):
            heading = m.group(1) or m.group(2)
            check(plain(heading) in handbook, f"{name}: docs/ has no heading \"{heading}\"")
    check(named > 80, "the names of pages aren't found any more")


def python_names():
    """Each name that a program uses is one that it has, and what it imports it uses: an interpreter tells only when it gets there."""
    for path in sorted(p for folder in ("tests", "packaging") for p in (ROOT / folder).rglob("*.py")):
        tree = ast.parse(path.read_text(encoding="utf-8"))
        nodes = list(ast.walk(tree))
        names = [n for n in nodes if isinstance(n, ast.Name)]
        imports = {n: {(a.asname or a.name).split(".")[0] for a in n.names} for n in nodes if isinstance(n, (ast.Import, ast.ImportFrom))}
        known = set(dir(builtins)) | {"__file__", "__doc__"} | set().union(*imports.values())
        known |= {n.name for n in nodes if isinstance(n, (ast.FunctionDef, ast.ClassDef, ast.ExceptHandler))}
        known |= {n.arg for n in nodes if isinstance(n, ast.arg)} | {n.id for n in names if not isinstance(n.ctx, ast.Load)}
        unknown = {n.id for n in names} - known
        check(not unknown, f"{rel(path)}: names that nothing defines: {sorted(unknown)}")
        idle = set().union(*(imports[n] for n in tree.body if n in imports)) - {n.id for n in names}
        check(not idle, f"{rel(path)}: imported and not used: {sorted(idle)}")


def openapi_is_the_api():
    """docs/openapi.yaml has each path, method and permission of the gateway's table, and no other."""
    name, table = "docs/openapi.yaml", (ROOT / "proto/http_routes.h").read_text()
    wanted, told = {}, {}
    rows = re.findall(r'ROW\(\w+,\s*"([^"]*)",\s*(\w+),\s*([A-Z |&~()]+),[\s\\]*(EVERYBODY|ANY_USER|MAY[^,]+?)\s*,', table)
    check(len(rows) == table.count(" ROW("), f"{name}: some rows of proto/http_routes.h aren't recognized")
    for path, match, methods, needs in rows:
        if "~" in methods and needs == "EVERYBODY":  # the redirect for all other methods
            continue
        permissions = ", ".join(re.findall(r"MAY\((\w+)\)", needs)).lower().replace("_", "-")
        for method in re.findall(r"\w+", "GET" if methods.strip() == "ANY" else methods):
            wanted.setdefault((path or "/", match), {})[method.lower()] = permissions
    path = method = ""
    for line in (ROOT / name).read_text().split("\ncomponents:")[0].splitlines():
        if m := re.match(r"  (/\S*):$", line):
            path = m.group(1)
        elif m := re.match(r"    (get|head|post|put|delete):$", line):
            method = m.group(1)
        elif m := re.match(r"      security: (.*)$", line):
            row = next((r for r in wanted if path == r[0]), None) or next((r for r in wanted if r[1] == "PREFIX" and path.startswith(r[0].rstrip("/") + "/")), None)
            basic = re.search(r"basic: \[([^]]*)\]", m.group(1))
            told.setdefault(row, {})[method] = basic.group(1) if basic else ""
            check(row is not None, f"{name}: the gateway has no path {path}")
    for row, methods in wanted.items():
        check(told.get(row) == methods, f"{name}: {row[0]}: the gateway's table has {methods}, and this {told.get(row)}")


def commands_are_generated() -> None:
    """Option tables, man pages and completions match their declarations."""
    done = subprocess.run([sys.executable, "-B", ROOT / "packaging/commands/outputs.py", "--check"], capture_output=True, text=True, check=False)
    check(done.returncode == 0, (done.stdout + done.stderr).strip())


def error_codes_are_documented() -> None:
    """docs/openapi.yaml has all codes."""
    sqlite, own = (dict(re.findall(r"^ +X\((\w+), (\w+)\)", part, re.M))
                   for part in (ROOT / "proto/error_code.h").read_text().split("#define RQ_ERROR_CODES"))
    schema = re.search(r"^    ErrorCode:.*?enum: \[(.*?)\]", (ROOT / "docs/openapi.yaml").read_text(), re.M | re.S)
    differing = set(re.findall(r"\w+", schema.group(1) if schema else "")) ^ {*own, *(f"SQLITE_{name}" for name in sqlite)}
    check(own and not differing, f"docs/openapi.yaml (ErrorCode) and proto/error_code.h differ in {sorted(differing)}")


def main():
    for rule in (include_direction, raft_is_pure, core_is_pure, rooms_depend_downwards, own_files_depend_downwards, gateway_has_layers, consensus_has_parts, sentences_say_who_acts, comments_say_who_acts, libraries_have_one_user, assertions_stay_on, versions_have_one_home, system_tests_are_sorted, file_names, function_names_are_unique, lines_fit, no_dead_files, core_is_tested,
                 flags_have_an_effect, log_fields_are_documented, handbook_quotes_lines, critical_findings_are_alarms, formats_are_announced, paths_of_one_machine,
                 tops_are_small, references_resolve, pages_are_sound, pages_that_are_named, python_names, commands_are_generated, error_codes_are_documented, openapi_is_the_api):
        rule()
    for text in problems:
        print(text)
    print(f"{checks - len(problems)} passed, {len(problems)} failed")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
