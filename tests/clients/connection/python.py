"""One connection of libsql, which does what it reads: a line is begin, commit, rollback or SQL."""

import os
import sys

import libsql

db = libsql.connect(database=sys.argv[1], auth_token=os.environ["DATABASE_TOKEN"])
for line in sys.stdin:
    command, value = line.strip(), ""
    try:
        if command in ("commit", "rollback"):
            getattr(db, command)()
        elif command == "begin":
            db.execute("BEGIN")
        else:
            value = (db.execute(command).fetchone() or [""])[0]
        print("ok", value, flush=True)
    except ValueError as e:
        print("error", str(e).replace("\n", " "), flush=True)
