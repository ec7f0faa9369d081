#!/usr/bin/env python3
"""Runs the cases of delays.py that have targets, and writes their tables into the README and the manual."""

import argparse
import contextlib
import json
import math
import pathlib
import re
import sys
from collections.abc import Callable
from typing import Any, NamedTuple

import delays
from report_pages import PAGES, number, table

HERE = pathlib.Path(__file__).resolve().parent
SLOW_MOTION = 20
CONFLICT_PERCENT_MAX = 5
LOCK, CONCURRENT, SLOW = "write lock", "concurrent", "slow motion"
SHOP_LOCK, SHOP_CONCURRENT = "shop: write lock, read committed", "shop: concurrent, serializable"
Results = dict[str, dict[str, Any]]  # by run, then by case


class Case(NamedTuple):
    title: str
    real_target: float = 0  # 0: at least the lock's ratio, with few conflicts
    slow_target: float = 0
    in_readme: bool = False


CASES = {
    "transfer:16:leader": Case("transfer", 0.65, 1.1, in_readme=True),
    "transfer:16:proxy": Case("transfer through `rq-proxy`", 0.45, 1.1),
    "order:16:leader": Case("order", 0.65, 1.1, in_readme=True),
    "order-immediate:16:leader": Case("order with `BEGIN IMMEDIATE`", 0.65, 1.1),
    "tpcb:16:leader": Case("TPC-B", 0.7, 1.4, in_readme=True),
    "update:16:leader": Case("one `UPDATE`", 0.7, 1.4),
    "transfer:1:leader": Case("transfer, 1 client", 1.1, 1.3),
    "transfer:16:spread": Case("transfer, clients at all nodes"),
    "order-hot:16:leader": Case("order, only ten products"),
}
SHOPS = {
    "shop:12:leader": "200 products",
    "shop-slow:12:leader": "200 products, 30 ms per line",
    "shop-large:12:leader": "5,000 products",
    "shop-large-slow:12:leader": "5,000 products, 30 ms per line",
}
# The arguments of delays.py, by part and run. A shop has one long round, because it can alternate between concurrent
# transactions and the lock for seconds at a time.
PARTS = {
    "rates": {
        LOCK: ["--seconds", "2", "--cases", *CASES],
        CONCURRENT: ["--concurrent", "--seconds", "2", "--cases", *CASES],
        SLOW: ["--concurrent", "--seconds", "2", "--slow-motion", str(SLOW_MOTION),
               "--cases", *(name for name, case in CASES.items() if case.slow_target)],
    },
    "shop": {
        SHOP_LOCK: ["--rounds", "1", "--seconds", "6", "--cases", *SHOPS],
        SHOP_CONCURRENT: ["--concurrent", "--serializable", "--rounds", "1", "--seconds", "12", "--cases", *SHOPS],
    },
}


def measure(rqd: str, run: str, flags: list[str]) -> dict[str, Any]:
    args = delays.arguments([rqd, *flags])
    print(run, flush=True)
    with contextlib.ExitStack() as stack:
        bench = delays.Bench(args, stack)
        ours, theirs = delays.Ours(bench), delays.Theirs(bench)
        found = {case: delays.compare(ours, theirs, case, args) for case in args.cases}
    return {case: {key: float("%.4g" % value) for key, value in one.items()} for case, one in found.items()}


def ratio(one: dict[str, float]) -> float:
    """A miss must not be rounded up to its target."""
    return math.floor(100 * one["ratio"]) / 100


def rate(one: dict[str, float]) -> str:
    return "%s (%.2f)" % (number(one["rq"]), ratio(one))


def rates(results: Results, only_readme: bool = False) -> str:
    return table(["per second (ratio to PostgreSQL)", "rq: write lock", "rq: concurrent", "PostgreSQL",
                  "rq: concurrent, simulated spare CPU"],
                 [[case.title, rate(results[LOCK][name]), rate(results[CONCURRENT][name]),
                   number(results[CONCURRENT][name]["postgres"]), rate(results[SLOW][name]) if case.slow_target else "–"]
                  for name, case in CASES.items() if case.in_readme or not only_readme])


def targets(results: Results) -> str:
    def verdict(one: dict[str, float], target: float) -> str:
        is_met = ratio(one) >= target and one["conflict_percent"] < CONFLICT_PERCENT_MAX
        return "%.2f ≥ %g: %s" % (ratio(one), target, "met" if is_met else "**missed**")

    return table(["case", "real speed", "conflicts, %", "CPU, %", "slow motion (simulation)"],
                 [["`%s`" % name, verdict(real, case.real_target or ratio(results[LOCK][name])),
                   "%.1f" % real["conflict_percent"], "%.0f" % real["cpu"],
                   verdict(results[SLOW][name], case.slow_target) if case.slow_target else "–"]
                  for name, case in CASES.items() for real in [results[CONCURRENT][name]]])


def shop(results: Results) -> str:
    def rows(title: str, lock: dict[str, float], concurrent: dict[str, float]) -> list[list[str]]:
        def row(server: str, one: dict[str, float], fallbacks: str = "–") -> list[str]:
            is_ours = server.startswith("rq")
            per_second, prefix = (one["rq"], "") if is_ours else (one["postgres"], "postgres_")
            return [server, "%s (%.2f)" % (number(per_second), ratio({"ratio": per_second / concurrent["postgres"]})),
                    "%.0f" % one[prefix + "conflict_percent"], fallbacks, "%d" % one[prefix + "most_attempts"]]
        return [[title, *row("rq: write lock", lock)],
                ["", *row("rq: concurrent", concurrent, "%.0f" % concurrent["fallback_percent"])],
                ["", *row("PostgreSQL: `SERIALIZABLE`", concurrent)],
                ["", *row("PostgreSQL: `READ COMMITTED`", lock)]]

    return table(["shop", "server", "checkouts per second (ratio to `SERIALIZABLE`)", "attempts that conflict, %",
                  "attempts that fall back to the lock, %", "most attempts of one checkout"],
                 [row for name, title in SHOPS.items()
                  for row in rows(title, results[SHOP_LOCK][name], results[SHOP_CONCURRENT][name])])


BLOCKS: dict[str, Callable[[Results], str]] = {
    "headline": lambda results: rates(results, only_readme=True), "rates": rates, "targets": targets, "shop": shop,
}


def write(results: Results) -> None:
    def render(found: re.Match[str]) -> str:
        return "<!--delays:%s-->\n\n%s\n\n<!--delays:end-->" % (found[1], BLOCKS[found[1]](results))

    for name in PAGES:
        page = HERE.parent.parent / name
        text = page.read_text(encoding="utf-8")
        page.write_text(re.sub(r"<!--delays:(\w+)-->.*?<!--delays:end-->", render, text, flags=re.S), encoding="utf-8")


def main() -> int:
    delays.exit_on_sigterm()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rqd", default=str(HERE.parent.parent / "build-package/bin/rqd"))
    parser.add_argument("--results", type=pathlib.Path, default=HERE / "delays.json", help="the raw results")
    parser.add_argument("--render", action="store_true", help="measure nothing, and write the pages from the results")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="the others keep their results")
    args = parser.parse_args()
    results = json.loads(args.results.read_text(encoding="ascii")) if args.results.exists() else {}
    for part in [] if args.render else args.parts:
        results |= {run: measure(args.rqd, run, flags) for run, flags in PARTS[part].items()}
        args.results.write_text(json.dumps(results, indent=1) + "\n", encoding="ascii")
    write(results)
    return 0


if __name__ == "__main__":
    sys.exit(main())
