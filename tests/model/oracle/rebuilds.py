"""Unrelated migrations that the manual takes for a rebuild, because they have the same schema changes.

states: the model's states from before the chosen requests to the present. A real rebuild is a single state, and the
table keeps its serial.
"""

from itertools import pairwise

REBUILT = ("rebuilt", "reshaped")


def names_in(states, serial):
    return {state.tables[serial].name for state in states if serial in state.tables}


def losses(states):
    """Yields (position, serial) for each table that was dropped."""
    for at, state in enumerate(states[1:], 1):
        yield from ((at, serial) for serial, how in state.migrated.items() if how == "dropped")


def newer_tables(states, at):
    """{serial: position of its creation or last rebuild} of the tables created since the start that exist at `at`."""
    return {serial: position for position, state in enumerate(states[1:at], 1)
            for serial, how in state.migrated.items() if how in ("created", *REBUILT) and serial in states[at].tables}


def is_renamed_over(states, at, original):
    """The first case: the original is dropped at `at`, and a newer table is then renamed to its name."""
    name = states[at - 1].tables[original].name
    return any(name in names_in(states[at:], serial) for serial in newer_tables(states, at).keys() - {original})


def creates_new_name(states, at):
    """Whether the state creates a table with a name that none had before. A rebuild does so for its copy."""
    known = {table.name for state in states[:at] for table in state.tables.values()}
    return any(how in REBUILT or (how == "created" and states[at].tables[serial].name not in known)
               for serial, how in states[at].migrated.items())


def is_renamed_aside(states, at, original):
    """The second case: a newer table gets a former name of the original, which is then dropped at `at`."""
    before_request = [state for state in states[:at] if state.request != states[at].request]
    is_one_request = names_in(before_request[-1:], original) != {states[at - 1].tables[original].name}
    for serial, created in newer_tables(states, at).items():
        writers = {state.request for state in states[created:at] if any(c.table == serial for c in state.changes)}
        names = names_in(states[created:at], serial)
        held = [position for position in range(at) if names_in([states[position]], original) & names]
        if serial == original or not held:
            continue
        is_interrupted = any(creates_new_name(states, position) for position in range(held[-1] + 1, at))
        if is_one_request or (len(writers) <= 1 and not is_interrupted):
            return True
    return False


def has_false_rebuild(states):
    """Whether the manual takes a table for the copy of a dropped one. The model has two tables, so it can't judge."""
    return any(is_renamed_over(states, *loss) or is_renamed_aside(states, *loss) for loss in losses(states))


def got_former_name(states, serial):
    """Whether the table has got a name that another table gave up by a rename."""
    given_up = set()
    for before, state in pairwise(states):
        given_up |= {table.name for other, table in before.tables.items()
                     if other != serial and other in state.tables and state.tables[other].name != table.name}
        if names_in([state], serial) & given_up:
            return True
    return False
