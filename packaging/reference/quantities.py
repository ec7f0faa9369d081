"""Parses and formats counts, sizes in bytes, and durations in nanoseconds."""

import re

SIZES = {"PiB": 1 << 50, "TiB": 1 << 40, "GiB": 1 << 30, "MiB": 1 << 20, "KiB": 1 << 10, "bytes": 1}
DURATIONS = {"h": 3600 * 10**9, "min": 60 * 10**9, "s": 10**9, "ms": 10**6, "us": 1000, "ns": 1}


def parse(setting: str) -> int:
    """Reads a setting's value, such as 4096, 64MiB or 1h30m."""
    units = {**SIZES, **DURATIONS, "m": DURATIONS["min"], "": 1}
    return sum(int(number) * units[unit] for number, unit in re.findall(r"(\d+)(\D*)", setting))


def show(kind: str, value: int) -> str:
    """Formats a count, size or duration exactly, in the largest possible unit."""
    if kind == "count" or value == 0:
        return f"{value:,}" if value > 9999 else str(value)
    units = SIZES if kind == "size" else DURATIONS
    return next(f"{show('count', value // factor)} {unit}" for unit, factor in units.items() if value % factor == 0)
