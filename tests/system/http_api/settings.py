#!/usr/bin/env python3
"""The settings of a database: how they are chosen and switched, and that forks, restarts, snapshots and backups keep them."""

import argparse
import json
import gzip
import os
import signal
import subprocess
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from backup import moments
from backup.databases import backup_now
from cluster_nodes import signal_all, state_of, wait_for
from http_api.base_urls import WRITE, Base, refusal, started
from http_api.lifecycle import made
from replication import snapshots
from replication.upgrade import RELEASED, build_released

Settings = dict[str, Any]


def mode(name: str) -> Settings:
    return {"transactions": name, "concurrent": name == "concurrent"}


INITIAL: Settings = {"foreign_keys": True, "size_limit": 0, "history": True, "changes": False, "read_only": False,
                     **mode("deferred")}
CHANGED: Settings = {"foreign_keys": False, "size_limit": 50 << 20, "history": False, "changes": True, "read_only": True,
                     **mode("concurrent")}
OF_DEFAULT: Settings = {**CHANGED, "foreign_keys": True, "size_limit": 0, **mode("immediate")}  # it begins without foreign keys, and has no limit


def settings_of(node: Any, name: str) -> Settings:
    base = Base(node, name)
    base.json("POST", "/db/query?level=linearizable", ["SELECT 1"])
    return base.json("GET", "/status?key=store.settings")


def configure(node: Any, name: str, settings: Settings) -> None:
    for key, value in settings.items():
        if isinstance(value, bool):
            Base(node, name).json("PUT" if value else "DELETE", "/db/" + key.replace("_", "-"))
        elif isinstance(value, str):
            Base(node, name).json("PUT", "/db/" + key, {key: value})
        elif value:
            Base(node, name).json("PUT", "/" + key.replace("_", "-"), {key: value})


def populate(node: Any) -> dict[str, Settings]:
    """Between them, the databases have every value of every setting."""
    wanted = {"default": OF_DEFAULT, "shop": CHANGED, "plain": INITIAL}
    Base(node).fill()
    for name, settings in wanted.items():
        if name != "default":
            made(node, name)
        configure(node, name, settings)
    return wanted


def check_all(c: cases.Case, node: Any, wanted: dict[str, Settings], when: str) -> None:
    found = wait_for("the settings", 60, lambda: {name: settings_of(node, name) for name in wanted})
    c.check(found == wanted, f"{when}: {found}")


def rqctl(c: cases.Case, node: Any, *words: str, tools: str = "") -> tuple[int, str]:
    done = subprocess.run([os.path.join(tools or os.path.dirname(c.args.rqd), "rqctl"), "-H", "http://" + node.address(), *words],
                          capture_output=True, text=True, check=False, timeout=120)
    return done.returncode, done.stdout + done.stderr


def listed_mode(entry: dict[str, Any]) -> Settings:
    return {key: entry.get(key, initial) for key, initial in mode("deferred").items()}


def forks_drops_and_restarts_keep_them(c: cases.Case) -> None:
    node = started(c)
    root, shop = Base(node), made(node, "shop")
    c.need(settings_of(node, "shop") == INITIAL, "this suite knows every setting, and its initial value")
    configure(node, "shop", {**CHANGED, "history": True, "read_only": False})
    configure(node, "default", OF_DEFAULT)
    index = shop.execute(WRITE, params="raft_index")["raft_index"]
    c.check(root.ask("POST", f"/databases/shop/fork/past?as_of={index}").status == 201, "a fork of a past state")
    configure(node, "shop", CHANGED)
    for path, body in (("shop/fork/copy", None), ("default/fork/second", None), ("shop/fork/other", {"concurrent": False, "size_limit": 0})):
        c.check(root.ask("POST", "/databases/" + path, body).status == 201, path)
    made(node, "plain")
    root.json("DELETE", "/databases/shop")
    root.json("POST", "/databases/shop/undrop")
    forked = {**CHANGED, "changes": False, "read_only": False}
    wanted = {"default": OF_DEFAULT, "shop": CHANGED, "plain": INITIAL, "copy": forked, "past": {**forked, "history": True},
              "second": {**OF_DEFAULT, "changes": False, "read_only": False}, "other": {**forked, **mode("deferred"), "size_limit": 0}}
    check_all(c, node, wanted, "after forks and an undrop")
    listed = {d["name"]: listed_mode(d) for d in root.json("GET", "/databases")["databases"]}
    c.check(listed == {name: mode(s["transactions"]) for name, s in wanted.items()}, f"the list: {listed}")
    for service in ("rq-gateway", "rq-store"):
        old = node.find(service)
        signal_all(old, signal.SIGKILL)
        wait_for("another " + service, 60, lambda service=service, old=old: {p.pid for p in node.find(service)} - {p.pid for p in old})
        check_all(c, node, wanted, "after a restart of " + service)
    node.stop()
    node.start()
    node.wait_ready()
    check_all(c, node, wanted, "after a restart of the node")


def a_switch_applies_before_its_response(c: cases.Case) -> None:
    node = started(c)
    root = Base(node)
    c.check(root.ask("PUT", "/databases/shop", {"concurrent": 1}).status == 400, "a number for a switch")
    c.check(root.ask("PUT", "/databases/shop", {"history": False}).status == 400, "a setting that is no option")
    c.check(refusal(root.ask("PUT", "/databases/shop/db/concurrent")) == (404, "NO_DATABASE"), "a missing database")
    c.check(root.ask("PUT", "/db/concurrent", {"concurrent": False}).status == 400, "a body that would be ignored")
    c.check(root.ask("PUT", "/db/concurrent?database=shop").status == 400, "a misplaced name")
    made(node, "shop", concurrent=True)
    for on in (False, True) * 3:
        for name in ("default", "shop"):
            Base(node, name).json("PUT" if on else "DELETE", "/db/concurrent")
            c.check(Base(node, name).json("GET", "/status?key=store.settings")["concurrent"] is on, f"{name}: {on}")
    for method, key, on in (("DELETE", "k", False), ("PUT", "k", True), ("DELETE", "k", True)):
        c.check(Base(node, "shop").ask(method, "/db/concurrent", Idempotency_Key=key).status == 200, method + " with a key")
        c.check(root.json("GET", "/databases/shop").get("concurrent", False) is on, "a retry does nothing")


def the_transaction_mode_is_one_choice(c: cases.Case) -> None:
    """From each mode, by each way to change it: on the database itself, and on a fork."""
    node = started(c)
    root, modes = Base(node), ("deferred", "immediate", "concurrent")
    shop = made(node, "shop")
    for before in modes:
        changes = [({"transactions": after}, after) for after in modes]
        changes += [({"concurrent": True}, "concurrent"), ({"concurrent": False}, before.replace("concurrent", "deferred")), ({}, before)]
        for number, (change, after) in enumerate(changes):
            configure(node, "shop", {"transactions": before})
            fork = root.ask("POST", f"/databases/shop/fork/{before}{number}", change)
            configure(node, "shop", change)
            found = [listed_mode(d) for d in (json.loads(fork.body), root.json("GET", "/databases/shop"), settings_of(node, "shop"))]
            c.check(found == [mode(after)] * 3, f"{before}, then {change}: {found}")
    for body in (None, {}, "immediate", {"transactions": "fast"}, {"transactions": True}, {"transactions": "immediate", "x": 1}):
        response = shop.ask("PUT", "/db/transactions", body)
        c.check(response.status == 400 and b"deferred, immediate or concurrent" in response.body, f"{body}: {response.body}")
    for body in ({"transactions": "fast"}, {"transactions": "immediate", "concurrent": True}, {"concurrent": False, "transactions": "concurrent"}):
        c.check(root.ask("PUT", "/databases/wrong", body).status == 400, f"a creation with {body}")


def rqctl_chooses_and_switches_them(c: cases.Case) -> None:
    node = started(c)
    c.check("settings" not in rqctl(c, node, "database", "list")[1], "the list has no column while all switches are off")
    for words in ("create shop --concurrent --no-foreign-keys --size-limit 50MiB", "create plain", "fork plain fast --concurrent",
                  "concurrent default on", "fork shop slow", "concurrent slow off", "create calm --transactions immediate",
                  "fork shop queued --transactions immediate", "fork calm eager", "transactions eager deferred"):
        code, said = rqctl(c, node, "database", *words.split())
        c.check(code == 0, f"{words}: {said}")
    c.check(settings_of(node, "shop") == {**CHANGED, "history": True, "changes": False, "read_only": False}, "the options of create")
    c.check(settings_of(node, "plain") == INITIAL, "no options")
    lines = rqctl(c, node, "database", "list")[1].splitlines()
    c.check([line.strip("|│ ").split()[0] for line in lines if "concurrent" in line] == ["default", "shop", "fast"], f"the list: {lines}")
    c.check([line.strip("|│ ").split()[0] for line in lines if "immediate" in line] == ["calm", "queued"], f"the list: {lines}")
    for name, shown in (("plain", "deferred"), ("calm", "immediate"), ("default", "concurrent")):
        said = rqctl(c, node, "database", "transactions", name)
        c.check(said == (0, f"Transactions in the database {name} are {shown}.\n"), f"the mode of {name}: {said}")
    c.check("on in the database default: concurrent." in rqctl(c, node, "status")[1], "rqctl status")
    for words, status, text in (("concurrent shop yes", 2, "takes on or off"), ("concurrent none on", 1, 'no database "none"'),
                                ("transactions shop on", 2, "takes deferred, immediate or concurrent, not on"),
                                ("create x --transactions fast", 2, "takes deferred, immediate or concurrent, not fast"),
                                ("create x --transactions immediate --concurrent", 2, "two transaction modes"),
                                ("list --concurrent", 2, "--concurrent applies only to database create and database fork"),
                                ("fork shop x --no-foreign-keys", 2, "--no-foreign-keys applies only to database create")):
        code, said = rqctl(c, node, "database", *words.split())
        c.check(code == status and text in said, f"{words}: {code} {said}")


def a_snapshot_keeps_them(c: cases.Case) -> None:
    node = c.started(1, ["-raft-log-keep-size", "65536", "-raft-snap", "5", "-raft-snap-int", "100ms"])[0]
    wanted = populate(node)
    index = Base(node, "plain").execute(WRITE, params="raft_index")["raft_index"]
    wait_for("the log to be dropped", 120, lambda: Base(node, "plain").execute(["INSERT INTO t(v) VALUES(?)", "x" * 50000]) and
             snapshots.first_index(node) > index, 0.1)
    replica = c.node("replica", "-join", node.raft_address(), "-raft-non-voter")
    replica.wait_ready(120)
    check_all(c, replica, wanted, "on a node that has got a snapshot")


def an_archive_keeps_them(c: cases.Case) -> None:
    source, target = c.started(1)[0], c.node("target")
    wanted, path = populate(source), os.path.join(source.work_dir, "all.tar")
    c.need(rqctl(c, source, "backup", "--all", path)[0] == 0, "backup --all")
    target.wait_ready()
    made(target, "plain")
    configure(target, "plain", CHANGED)
    code, said = rqctl(c, target, "--yes", "load", "--all", path)
    c.check(code == 0, said)
    check_all(c, target, wanted, "in created and replaced databases")


def check_restores(c: moments.Case, wanted: dict[str, Settings], *target: str) -> None:
    restored = c.restore("offline", *target)
    check_all(c, restored, wanted, "after rqd restore")
    restored.stop()
    for name, settings in wanted.items():
        code, said = c.command(*target, "--database", name, "--to", c.config + name)
        c.check(code == 0 and ('"concurrent":true' in said) == settings["concurrent"], f"a file of {name}: {said}")
    if target:  # -auto-restore loads only full backups
        return
    automatic = c.node("automatic", "-auto-restore", c.config)
    automatic.wait_ready(120)
    check_all(c, automatic, wanted, "after an automatic restore")


def a_full_backup_keeps_them(c: moments.Case) -> None:
    node = c.cluster(1, continuous=False)[0]
    wanted = populate(node)
    backup_now(c, node)
    node.stop()
    check_restores(c, wanted)


def a_backup_of_a_lone_database_keeps_its_switch(c: moments.Case) -> None:
    """Without the switch, that backup is a plain file. The switch alone is a change that needs a new backup."""
    node = c.cluster(1, continuous=False, interval="200ms")[0]
    Base(node).fill()
    backup_now(c, node)
    configure(node, "default", {"concurrent": True})
    wanted = {"default": settings_of(node, "default")}

    def is_archive() -> bool:
        with gzip.open(os.path.join(c.objects, "db.sqlite.gz")) as backup:
            return backup.read(14) == b"default.sqlite"
    wait_for("the next backup", 120, is_archive)
    node.stop()
    check_restores(c, wanted)


def a_continuous_backup_keeps_them(c: moments.Case) -> None:
    node = c.cluster(1)[0]
    wanted = populate(node)
    index = Base(node, "plain").execute(WRITE, params="raft_index")["raft_index"]
    wait_for("the log", 120, lambda: c.stored_index() >= index)
    node.stop()
    check_restores(c, wanted, "--to-index", str(index))


def version_0_5_refuses_the_switch_and_shares_archives(c: cases.Case) -> None:
    """The old node leads, and would not notice the switch in a creation."""
    old, source = c.node("old", start=False), c.node("source")
    old.command[0] = os.path.join(c.args.released, "rqd")
    old.start()
    old.wait_ready()
    new = c.node("new", "-join", old.raft_address(), "-raft-non-voter")
    new.wait_ready(120)
    wait_for("feature level 6", 60, lambda: state_of(new)["feature_level"] == 6)
    made(new, "shop", concurrent=False)
    for method, path, body in (("PUT", "/databases/fast", {"concurrent": True}), ("PUT", "/db/concurrent", None),
                               ("POST", "/databases/shop/fork/fast", {"concurrent": True}), ("PUT", "/db/read-only", None),
                               ("DELETE", "/databases/shop", {"with_owner": True})):
        response = Base(new).ask(method, path, body)
        c.check(refusal(response) == (409, "UPGRADE_PENDING") and b"feature level 7" in response.body, f"{path}: {response.body}")
    for path in ("/databases/calm", "/db/transactions"):
        response = Base(new).ask("PUT", path, {"transactions": "immediate"})
        c.check(refusal(response) == (409, "UPGRADE_PENDING") and b"feature level 8" in response.body, f"{path}: {response.body}")
    for method, path in (("GET", "/usage"), ("POST", "/databases/shop/db/restore?as_of=-1s"), ("GET", "/changes?once")):
        c.check((found := refusal(Base(new).ask(method, path)))[1] == "UPGRADE_PENDING", f"{path}: {found}")
    c.check({"cause": "upgrade"} in Base(new).json("GET", "/status?key=store.erasure")["delays"], "a purge would not erase the log")
    source.wait_ready()
    made(source, "blog")
    path = os.path.join(source.work_dir, "all.tar")
    c.need(rqctl(c, source, "backup", "--all", path)[0] == 0, "backup --all")
    for tools in (c.args.released, ""):
        code, said = rqctl(c, old, "--yes", "load", "--all", path, tools=tools)
        c.check(code == 0, f"a new archive loads into the old cluster: {said}")
    configure(source, "blog", {"concurrent": True})
    c.need(rqctl(c, old, "backup", "--all", path + "2")[0] == 0, "an old archive")
    code, said = rqctl(c, source, "--yes", "load", "--all", path + "2")
    c.check(code == 0 and settings_of(source, "blog")["concurrent"], f"it leaves the switch as it is: {said}")


TESTS = [forks_drops_and_restarts_keep_them, a_switch_applies_before_its_response, the_transaction_mode_is_one_choice,
         rqctl_chooses_and_switches_them, a_snapshot_keeps_them, an_archive_keeps_them, a_full_backup_keeps_them,
         a_backup_of_a_lone_database_keeps_its_switch, a_continuous_backup_keeps_them]

if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--with-0.5", dest="released", action="store_true", help="run only the case that needs that release")
    args = parser.parse_args(namespace=argparse.Namespace(seed=0))
    if args.released:
        args.released = build_released(RELEASED["0.5"])
        sys.exit(cases.main([version_0_5_refuses_the_switch_and_shares_archives], cases.Case, args,
                            lambda _: None if args.released else "that version is not in this clone"))
    sys.exit(cases.main(TESTS, moments.Case, args))
