"""Explains the rows that the product has: finds an option for each row of a plan, such that the tables are equal."""

from collections import Counter, defaultdict
from itertools import islice

from content import Fault, quoted, row_difference

MAX_EXPLANATIONS = 300      # For one group. Only many equal rows have more, and those are interchangeable.


def values(table, version):
    return version and tuple(version[column] for column in table.columns)


def stored_rows(table, actual):
    """Without generated columns, which the caller compares once the model has adopted the outcome."""
    found = actual.tables[table.name]
    positions = [found.columns.index(name) for name in table.columns.values()]
    return Counter(tuple(row[i] for i in positions) for row in found.rows.elements())


def is_unchanged(table, actual):
    return stored_rows(table, actual) == Counter(values(table, version) for version in table.rows.values())


def groups_of(results):
    """Splits {Row: {values: Option}} into lists of rows that compete for the same values."""
    wanting = defaultdict(list)
    for row, possible in results.items():
        for result in possible.keys() - {None}:
            wanting[result].append(row)
    seen = set()
    for first in results:
        if first not in seen:
            group = [first]
            seen.add(first)
            for row in group:
                rivals = [rival for result in results[row] for rival in wanting.pop(result, ()) if rival not in seen]
                group += dict.fromkeys(rivals)
                seen.update(rivals)
            yield group


def explanations(rows, results, needed):
    """Yields each {Row: Option} that produces exactly the `needed` rows."""
    if any(count > sum(result in results[row] for row in rows) for result, count in needed.items()):
        return
    if not rows:
        yield {}
        return
    for result, option in results[rows[0]].items():
        if result is None or needed[result]:
            for rest in explanations(rows[1:], results, needed - Counter([result])):
                yield {rows[0]: option, **rest}


def diagnosis(table, missing, unexplained):
    if table.kind != "table":
        return "wrong row in a virtual table"
    if missing:
        return "changes a row that it has no change for"
    if any(len(row.complete.reverted) < len(row.pending) for row in unexplained):
        return "changes a protected value"
    return "wrong row"


def match_table(what, table, rows, found, cost):
    affected = {row.serial for row in rows}
    others = Counter(values(table, version) for serial, version in table.rows.items() if serial not in affected)
    needed, results = found - others, {}
    for row in rows:
        results[row] = {}
        for option in sorted(row.options(), key=lambda option: cost(row, option)):
            results[row].setdefault(values(table, option.versions[-1]), option)
    choice, explained = {}, Counter(others)
    for group in groups_of(results):
        wanted = Counter({result: needed[result] for row in group for result in results[row] if needed[result]})
        possible = islice(explanations(group, results, wanted), MAX_EXPLANATIONS)
        best = min(possible, key=lambda one: sum(cost(*item) for item in one.items()), default={})
        choice.update(best)
        explained += wanted if best else Counter()
    if explained != found or len(choice) < len(rows):
        unexplained = [row for row in rows if row not in choice]
        now = Counter(values(table, version) for version in table.rows.values())
        kind = "%s: %s" % (what, diagnosis(table, others - found, unexplained))
        raise Fault(kind, "%s, compared with before: %s. %s" % (
            quoted(table.name), row_difference(now, found), ". ".join(map(str, unexplained[:4]))))
    return choice


def match(what, plan, actual, cost):
    """Returns {Row: Option}. Where several explanations fit, it takes the one with the least cost(row, option)."""
    choice = {row: row.untouched for row in plan.rows}
    for serial, table in plan.present.items():
        rows = [row for row in plan.rows if row.table_serial == serial]
        choice.update(match_table(what, table, rows, stored_rows(table, actual), cost))
    return choice
