"""What kind of statement a generated text is. This reads only the SQL that vocabulary.py and generator.py produce."""

import functools
import re
from collections import namedtuple

# verb: the first word in upper case, but COMMIT for END, ROLLBACK TO, and the main verb after WITH. name: of a savepoint or pragma.
Words = namedtuple("Words", "verb name value explain", defaults=(None, None, False))
CHANGES_ROWS = ("INSERT", "REPLACE", "UPDATE", "DELETE")
WRITES = (*CHANGES_ROWS, "CREATE", "DROP", "ALTER", "REINDEX", "VACUUM")
COMMENT = re.compile(r"/\*.*?\*/|--[^\n]*\n")
PRAGMA = re.compile(r"(EXPLAIN )?PRAGMA\s+(?:main\s*\.\s*)?\W?(\w+)[\]'\"]?\s*(?:=\s*(.*)|\((.*)\))?$", re.IGNORECASE | re.DOTALL)
SAVEPOINT = re.compile(r"(SAVEPOINT|RELEASE|ROLLBACK)(?: TRANSACTION)?( TO)?(?: SAVEPOINT)? (?!TRANSACTION$)(.+)$", re.IGNORECASE)


@functools.lru_cache(maxsize=1 << 14)
def words(sql):
    sql = COMMENT.sub(" ", sql).strip()
    if found := PRAGMA.match(sql):
        return Words("PRAGMA", found[2].lower(), found[3] or found[4], bool(found[1]))
    if found := SAVEPOINT.match(sql):
        return Words((found[1] + (found[2] or "")).upper(), found[3].strip("\"'[]").lower())
    verb = re.match(r"\w+", sql)[0].upper()
    if verb == "WITH":
        verb = re.search(r"\) (INSERT|UPDATE|DELETE|SELECT)", sql)[1]
    return Words("COMMIT" if verb == "END" else verb)


def ends_transaction(statements):
    """Whether the statements end the transaction that the first one begins, if none of them fails."""
    names = []
    for verb, name, *_ in map(words, statements):
        if verb in ("COMMIT", "ROLLBACK"):
            return True
        if verb == "SAVEPOINT" or not names:
            names.append(name)
        elif verb in ("RELEASE", "ROLLBACK TO") and name in names:
            del names[len(names) - names[::-1].index(name) - (verb == "RELEASE"):]
            if not names:
                return True
    return False
