#!/usr/bin/env python3
"""The rules for pages accept a small, correct tree, and report each kind of fault in it."""

import sys
from collections.abc import Callable, Iterator, Mapping

from cited_names import stale_decisions, stale_names
from page_rules import broken_links, incomplete_indexes, repeated_sentences

Rule = Callable[[Mapping[str, str]], Iterator[str]]
Case = tuple[Rule, dict[str, str], str]  # the files to add, and a part of the only problem, or "" for none

PAGE = "services/market/README.md"
SENTENCE = "This sentence has enough words to count as a fact of its own."
TREE = {
    "services/market/till/cart.c": 'char *all = "/*";\nint cart_add(int item_count) { return 0; } /* was cart_put() */\n',
    "tests/buy.py": "# was pay_cash()\ndef pay_card(): pass\n",
    "docs/decisions/0001-carts.md": f"# Carts\n## Why\n## Why\n{SENTENCE}",
    "docs/decisions/README.md": "- [Carts](0001-carts.md): why",
}
CURRENT = ["cart.c", "till/cart.c", "services/market/", "till/", "till/cart", "till/*.c", "../market/till/cart.c", "tests/buy.py --all",
           "cart_add()", "cart_add", "pay_card()", "application/json", "/db/execute", "manage.py"]
STALE = ["basket.c", "art.c", "cart.h", "market/cart.c", "services/mall", "counter/", "till/basket", "till/*.h",
         "cart_put()", "cart_put", "cart_ad()", "item_count()", "pay_cash()"]


def cases() -> Iterator[Case]:
    for name in CURRENT:
        yield stale_names, {PAGE: f"See `{name}`."}, ""
    for name in STALE:
        yield stale_names, {PAGE: f"```\n`example.c`\n```\nSee `{name}`."}, f"{PAGE}:4: `{name}`"
    yield stale_names, {"docs/use.md": "Run `sudo ./tests/sell.py --all` on `my_table`."}, "tests/sell.py"

    yield stale_decisions, {"a.c": "/* decision 0001, docs/decisions/0001 */"}, ""
    for text in ("Decision 0002", "docs/decisions/0002", "decision\n * 0002", "decisions 0001 and 0002"):
        for name in ("a.c", PAGE):
            yield stale_decisions, {name: text}, "no decision 0002"
    yield stale_decisions, {"docs/decisions/0001-again.md": ""}, "two records"

    yield broken_links, {"docs/use.md": "[a](decisions/0001-carts.md#why-1) [b](../tests/) [c](https://example.com) `[d](e)`"}, ""
    yield broken_links, {PAGE: "[a](gone.md)"}, "gone.md"
    yield broken_links, {PAGE: "# Here\n[a](#here) [b](#gone)"}, "#gone"

    yield repeated_sentences, {"docs/reference/a.md": SENTENCE}, ""
    yield repeated_sentences, {PAGE: SENTENCE}, "says the same"

    yield incomplete_indexes, {}, ""
    yield incomplete_indexes, {"docs/decisions/0002-new.md": ""}, "0002-new.md"
    yield incomplete_indexes, {"docs/decisions/README.md": "- [Carts](0001-carts.md): why\n" * 2}, "exactly once"


def main() -> int:
    results = []
    for rule, files, expected in cases():
        found = list(rule(TREE | files))
        results.append(len(found) == 1 and expected in found[0] if expected else not found)
        if not results[-1]:
            print(f"{rule.__name__}: expected {expected or 'no problem'}, got {found}")
    print(f"{sum(results)} passed, {results.count(False)} failed")
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
