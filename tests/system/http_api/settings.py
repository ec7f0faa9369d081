#!/usr/bin/env python3
"""The settings of a database: how they are chosen and switched, and that forks, drops and restarts keep them."""

import os
import signal
import subprocess
import sys
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from cluster_nodes import signal_all, wait_for
from http_api.base_urls import WRITE, Base, refusal, started
from http_api.lifecycle import made

Settings = dict[str, Any]
INITIAL: Settings = {"foreign_keys": True, "size_limit": 0, "history": True, "changes": False, "concurrent": False}
CHANGED: Settings = {"foreign_keys": False, "size_limit": 50 << 20, "history": False, "changes": True, "concurrent": True}
OF_DEFAULT: Settings = {**CHANGED, "foreign_keys": True, "size_limit": 0}  # it begins without foreign keys, and has no limit


def settings_of(node: Any, name: str) -> Settings:
    base = Base(node, name)
    base.json("POST", "/db/query?level=linearizable", ["SELECT 1"])
    return base.json("GET", "/status?key=store.settings")


def configure(node: Any, name: str, settings: Settings) -> None:
    for key, value in settings.items():
        if isinstance(value, bool):
            Base(node, name).json("PUT" if value else "DELETE", "/db/" + key.replace("_", "-"))
        elif value:
            Base(node, name).json("PUT", "/" + key.replace("_", "-"), {key: value})


def rqctl(c: cases.Case, node: Any, *words: str) -> tuple[int, str]:
    done = subprocess.run([os.path.join(os.path.dirname(c.args.rqd), "rqctl"), "-H", "http://" + node.address(), *words],
                          capture_output=True, text=True, check=False, timeout=120)
    return done.returncode, done.stdout + done.stderr


def forks_drops_and_restarts_keep_them(c: cases.Case) -> None:
    node = started(c)
    root, shop = Base(node), made(node, "shop")
    c.need(settings_of(node, "shop") == INITIAL, "this suite knows every setting, and its initial value")
    configure(node, "shop", {**CHANGED, "history": True})
    configure(node, "default", OF_DEFAULT)
    index = shop.execute(WRITE, params="raft_index")["raft_index"]
    c.check(root.ask("POST", f"/databases/shop/fork/past?as_of={index}").status == 201, "a fork of a past state")
    configure(node, "shop", CHANGED)
    for path, body in (("shop/fork/copy", None), ("default/fork/second", None), ("shop/fork/other", {"concurrent": False, "size_limit": 0})):
        c.check(root.ask("POST", "/databases/" + path, body).status == 201, path)
    made(node, "plain")
    root.json("DELETE", "/databases/shop")
    root.json("POST", "/databases/shop/undrop")
    forked = {**CHANGED, "changes": False}
    wanted = {"default": OF_DEFAULT, "shop": CHANGED, "plain": INITIAL, "copy": forked, "past": {**forked, "history": True},
              "second": {**OF_DEFAULT, "changes": False}, "other": {**forked, "concurrent": False, "size_limit": 0}}

    def found() -> dict[str, Settings]:
        return {name: settings_of(node, name) for name in wanted}
    c.check(found() == wanted, f"after forks and an undrop: {found()}")
    listed = {d["name"]: d.get("concurrent", False) for d in root.json("GET", "/databases")["databases"]}
    c.check(listed == {name: s["concurrent"] for name, s in wanted.items()}, f"the list: {listed}")
    for service in ("rq-gateway", "rq-store"):
        old = node.find(service)
        signal_all(old, signal.SIGKILL)
        wait_for("another " + service, 60, lambda service=service, old=old: {p.pid for p in node.find(service)} - {p.pid for p in old})
        c.check(wait_for("the settings", 60, found) == wanted, "after a restart of " + service)
    node.stop()
    node.start()
    node.wait_ready()
    c.check(found() == wanted, "after a restart of the node")


def a_switch_applies_before_its_response(c: cases.Case) -> None:
    node = started(c)
    root = Base(node)
    c.check(root.ask("PUT", "/databases/shop", {"concurrent": 1}).status == 400, "a number for a switch")
    c.check(root.ask("PUT", "/databases/shop", {"history": False}).status == 400, "a setting that is no option")
    c.check(refusal(root.ask("PUT", "/databases/shop/db/concurrent")) == (404, "NO_DATABASE"), "a missing database")
    c.check(root.ask("PUT", "/db/concurrent?database=shop").status == 400, "a misplaced name")
    made(node, "shop", concurrent=True)
    for on in (False, True) * 3:
        for name in ("default", "shop"):
            Base(node, name).json("PUT" if on else "DELETE", "/db/concurrent")
            c.check(Base(node, name).json("GET", "/status?key=store.settings")["concurrent"] is on, f"{name}: {on}")
    for method, key, on in (("DELETE", "k", False), ("PUT", "k", True), ("DELETE", "k", True)):
        c.check(Base(node, "shop").ask(method, "/db/concurrent", Idempotency_Key=key).status == 200, method + " with a key")
        c.check(root.json("GET", "/databases/shop").get("concurrent", False) is on, "a retry does nothing")


def rqctl_chooses_and_switches_them(c: cases.Case) -> None:
    node = started(c)
    c.check("settings" not in rqctl(c, node, "database", "list")[1], "the list has no column while all switches are off")
    for words in ("create shop --concurrent --no-foreign-keys --size-limit 50MiB", "create plain", "fork plain fast --concurrent",
                  "concurrent default on", "fork shop slow", "concurrent slow off"):
        code, said = rqctl(c, node, "database", *words.split())
        c.check(code == 0, f"{words}: {said}")
    c.check(settings_of(node, "shop") == {**CHANGED, "history": True, "changes": False}, "the options of create")
    c.check(settings_of(node, "plain") == INITIAL, "no options")
    lines = rqctl(c, node, "database", "list")[1].splitlines()
    c.check([line.strip("|│ ").split()[0] for line in lines if "concurrent" in line] == ["default", "shop", "fast"], f"the list: {lines}")
    for words, status, text in (("concurrent shop yes", 2, "takes on or off"), ("concurrent none on", 1, 'no database "none"'),
                                ("list --concurrent", 2, "--concurrent applies only to database create and database fork"),
                                ("fork shop x --no-foreign-keys", 2, "--no-foreign-keys applies only to database create")):
        code, said = rqctl(c, node, "database", *words.split())
        c.check(code == status and text in said, f"{words}: {code} {said}")


TESTS = [forks_drops_and_restarts_keep_them, a_switch_applies_before_its_response, rqctl_chooses_and_switches_them]

if __name__ == "__main__":
    sys.exit(cases.main(TESTS, cases.Case, cases.arguments(__doc__).parse_args()))
