"""After a forced recovery, every write that the backup held is there, and no consumer has a wrong copy unnoticed."""

from collections import Counter


def check_survival(acknowledged, rows, began, held):
    """acknowledged: (index, token). The recovered cluster had the indexes from `began` on, and its backup up to `held`."""
    counts = Counter(rows)
    return [*("lost: %s, at index %d; the backup reached %d" % (token, index, held) for index, token in acknowledged if began <= index <= held and not counts[token]),
            *("twice: %s" % token for token, count in counts.items() if count > 1)]


def check_consumer(copy, rows):
    if copy == rows:
        return []
    missing, extra = Counter(rows) - Counter(copy), Counter(copy) - Counter(rows)
    return ["skipped: %s" % list(missing)[:5] if missing else "kept a lost change: %s" % list(extra)[:5] if extra else "out of order: the copy of a consumer"]
