"""Dates, times and time zones in plain SQL. Django's SQLite backend uses Python functions, which a server can't call.

Values are text, "YYYY-MM-DD HH:MM:SS[.ffffff]" or one half of it. SQLite's functions round to milliseconds, so the fraction
is handled separately. Nothing here uses a subquery, so the results also work in indexes, constraints and window functions.
"""

import bisect
import functools
import re
import zoneinfo
from collections.abc import Sequence
from datetime import date, datetime, timedelta, tzinfo, UTC
from typing import Any

from django.db import OperationalError
from django.db.backends.utils import split_tzname_delta

Sql = tuple[str, Sequence[Any]]  # text with %s placeholders, and its parameters

FIRST_YEAR, LAST_YEAR = 1840, 2099  # no zone changes earlier, and all follow a yearly rule from 2088
SAMPLE_STEP = timedelta(days=3)  # shorter than the time between any two transitions of a zone
UNIX_EPOCH = 62167219200  # seconds since the start of the year 0
SECOND, DAY = timedelta(seconds=1), timedelta(days=1)

EXTRACT = {"year": "%Y", "iso_year": "%G", "month": "%m", "week": "%V", "day": "%d", "iso_week_day": "%u",
           "hour": "%H", "minute": "%M", "second": "%S"}
TRUNCATE = {"year": "%Y-01-01 00:00:00", "month": "%Y-%m-01 00:00:00", "day": "%Y-%m-%d 00:00:00",
            "hour": "%Y-%m-%d %H:00:00", "minute": "%Y-%m-%d %H:%M:00", "second": "%Y-%m-%d %H:%M:%S"}


def fill(template: str, **parts: Sql) -> Sql:
    """Replaces each {name} with that part, and repeats the part's parameters with it. In the template, % is literal."""
    parameters: list[Any] = []

    def replace(found: re.Match[str]) -> str:
        text, values = parts[found[1]]
        parameters.extend(values)
        return f"({text})"

    return re.sub(r"\{(\w+)\}", replace, template.replace("%", "%%")), parameters


def microseconds(value: Sql, internal_type: str) -> Sql:
    """Since the start of the year 0, so that the number is never negative."""
    if internal_type == "TimeField":
        value = fill("'2000-01-01 ' || {x}", x=value)
    return fill(f"((unixepoch(substr({{x}}, 1, 19)) + {UNIX_EPOCH}) * 1000000 + CAST(substr({{x}} || '{'0' * 16}', 21, 6) AS INTEGER))", x=value)


def from_microseconds(total: Sql) -> Sql:
    return fill(f"(datetime({{t}} / 1000000 - {UNIX_EPOCH}, 'unixepoch') || replace(printf('.%06d', {{t}} % 1000000), '.000000', ''))", t=total)


def extract(part: str, local: Sql) -> Sql:
    if part == "quarter":
        return fill("((strftime('%m', {x}) + 2) / 3)", x=local)
    if part == "week_day":
        return fill("(strftime('%w', {x}) + 1)", x=local)
    if part not in EXTRACT:
        raise OperationalError(f"Unsupported lookup type: {part!r}")
    return fill(f"CAST(strftime('{EXTRACT[part]}', {{x}}) AS INTEGER)", x=local)


def truncate(part: str, local: Sql) -> Sql:
    if part == "quarter":
        return fill("datetime({x}, 'start of month', -((strftime('%m', {x}) - 1) % 3) || ' months')", x=local)
    if part == "week":
        return fill("datetime({x}, 'start of day', '-6 days', 'weekday 1')", x=local)
    if part not in TRUNCATE:
        raise OperationalError(f"Unsupported lookup type: {part!r}")
    return fill(f"strftime('{TRUNCATE[part]}', {{x}})", x=local)


def local_time(value: Sql, stored_in: str, wanted: str | None) -> Sql:
    """The value without its fraction, converted from one time zone to another."""
    if wanted is None or wanted == stored_in:
        return fill("substr({x}, 1, iif(substr({x}, 3, 1) = ':', 8, 19))", x=value)
    return fill(f"datetime(substr({{x}}, 1, 19), ({shift_template(stored_in, wanted)}) || ' seconds')", x=value)


@functools.cache
def transitions(zone: tzinfo) -> list[datetime]:
    """The times, in UTC, at which the zone's offset changes. zoneinfo doesn't expose them."""
    found, start = [], datetime(FIRST_YEAR, 1, 1, tzinfo=UTC)
    before = start.astimezone(zone).utcoffset()
    while start.year <= LAST_YEAR:
        if (after := (start + SAMPLE_STEP).astimezone(zone).utcoffset()) != before:
            seconds = bisect.bisect(range(SAMPLE_STEP // SECOND), False, key=lambda s: (start + s * SECOND).astimezone(zone).utcoffset() != before)
            found.append(start + seconds * SECOND)
        start, before = start + SAMPLE_STEP, after
    return found


@functools.cache
def shift_template(stored_in: str, wanted: str) -> str:
    """SQL for the seconds to add to {x}. It looks up the year's transitions in fixed-width tables."""
    name, sign, offset = split_tzname_delta(wanted)  # a fixed offset is named like "UTC+03:00" or "+03:00"
    hours, minutes = map(int, (offset or "0:0").split(":"))
    extra = (hours * 60 + minutes) * (60 if sign == "+" else -60)
    source, target = zoneinfo.ZoneInfo(stored_in), zoneinfo.ZoneInfo(name or "UTC")

    def shift(stored: datetime) -> int:
        converted = stored.replace(tzinfo=source).astimezone(UTC).astimezone(target)
        return (converted.replace(tzinfo=None) - stored) // SECOND + extra

    candidates = {time.replace(tzinfo=None) + ((time + near).astimezone(source).utcoffset() or timedelta())
                  for time in transitions(source) + transitions(target) for near in (-DAY, DAY)}
    steps = sorted(time for time in candidates if shift(time) != shift(time - SECOND))
    if not steps:
        return str(shift(datetime(LAST_YEAR, 1, 1)))

    years = range(steps[0].year - 1, min(steps[-1].year + 1, LAST_YEAR) + 1)
    by_year = {year: [time for time in steps if time.year == year] for year in years}
    slots = max(map(len, by_year.values()))
    later = str(len(years) - 1)
    if by_year[years[-1]]:
        # A yearly rule: a later year uses the row of a year whose March starts on the same day of the week.
        rows = {date(year, 3, 1).isoweekday(): year - years[0] for year in years}
        later = "substr('%s', strftime('%%u', substr({x}, 1, 4) || '-03-01') * 3 - 2, 3)" % "".join(f"{rows[day]:03}" for day in range(1, 8))
    row = f"iif(substr({{x}}, 1, 4) > '{years[-1]}', {later}, max(substr({{x}}, 1, 4) - {years[0]}, 0))"

    passed, shifts = [], []
    for slot in range(slots):
        table = "".join(f"{times[slot]:%m-%d %H:%M:%S}" if slot < len(times) else "9" * 14 for times in by_year.values())
        passed.append(f"(substr({{x}} || ' 00:00:00', 6, 14) >= substr('{table}', {row} * 14 + 1, 14))")
    for year, times in by_year.items():
        starts = [datetime(year, 1, 1), *times]
        shifts += [f"{shift(starts[min(slot, len(times))]):+06}" for slot in range(slots + 1)]
    return f"substr('{''.join(shifts)}', ({row} * {slots + 1} + {' + '.join(passed)}) * 6 + 1, 6)"
