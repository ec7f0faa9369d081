#!/usr/bin/env python3
"""Mailpit, with the option that docs/applications.md gives it, stores each message once while the leader is killed. It comes from conda-forge."""

import json
import os
import pathlib
import re
import smtplib
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
import guide_form
from client_libraries.clients import proxy_of
from cluster_nodes import wait_for
from conda_programs import find_program
from rqnode import HANG, HOST, Node

VERSION, DATABASE = re.search(r"^\| Mailpit \| (\S+) \| `--database (\S+)`", pathlib.Path(cases.ROOT, "docs/applications.md").read_text(), re.M).groups()
MESSAGES = 20


class Mailpit(Node):
    """Has a Node's two ports, log and process handling."""
    front_class = None


def messages_outlive_the_leader(c):
    cluster = c.started(3)
    url = DATABASE.replace("shop:TOKEN", guide_form.OWNER + ":" + guide_form.token(cluster[0])).replace("localhost:4000", proxy_of(c, cluster).address())
    mailpit = Mailpit(c.args.mailpit, c.args.dir)
    c.nodes.append(mailpit)
    web, smtp = mailpit.client(), mailpit.raft_port
    mailpit.command = [mailpit.binary, "--database", url, "--listen", mailpit.address(), "--smtp", mailpit.raft_address(),
                       "--disable-version-check", "--smtp-disable-rdns"]
    mailpit.start()
    wait_for("Mailpit", HANG, lambda: web.request("GET", "/readyz").status == 200)
    for number in range(MESSAGES):
        if number == MESSAGES // 2:
            cluster.leader().kill_tree()
        with wait_for("its SMTP port", HANG, lambda: connected(smtp)) as server:
            server.sendmail("a@example.com", "b@example.com", f"Subject: order {number}\r\n\r\nword{number % 2}")

    def subjects(path):
        return sorted(message["Subject"] for message in json.loads(web.request("GET", "/api/v1/" + path).body)["messages"])
    c.check(subjects("messages") == sorted(f"order {n}" for n in range(MESSAGES)), f"the messages: {subjects('messages')}")
    c.check(subjects("search?query=word1") == sorted(f"order {n}" for n in range(1, MESSAGES, 2)), "a search")
    c.check(web.request("DELETE", "/api/v1/messages").status == 200 and subjects("messages") == [], "deleting all")


def connected(port):
    try:
        return smtplib.SMTP(HOST, port, "localhost", HANG)
    except ConnectionRefusedError:
        return None


if __name__ == "__main__":
    args = cases.arguments(__doc__).parse_args(["--guide", *sys.argv[1:]])
    args.mailpit, why = find_program("mailpit", "mailpit=" + VERSION, "RQ_TEST_MAILPIT", "mailpit-" + VERSION)
    sys.exit(cases.main([messages_outlive_the_leader], cases.Case, args, lambda _: why))
