"""An engine of SQLAlchemy with its single connection, which does what it reads: a line is begin, commit, rollback or SQL."""

import os
import sys

from sqlalchemy import create_engine, event, exc

engine = create_engine(sys.argv[1].replace("http:", "sqlite+libsql:") + "?secure=false", connect_args={"auth_token": os.environ["DATABASE_TOKEN"]})
event.listen(engine, "begin", lambda connection: connection.exec_driver_sql("BEGIN"))
connection = None
for line in sys.stdin:
    command, value = line.strip(), ""
    try:
        if command == "begin":
            connection = engine.connect()
            connection.begin()
        elif command in ("commit", "rollback"):
            try:
                if connection is not None:
                    getattr(connection, command)()
            finally:
                if command == "rollback" and connection is not None:
                    connection.close()    # into the pool
                    connection = None
        else:
            result = connection.exec_driver_sql(command)
            value = result.scalar() if result.returns_rows else ""
        print("ok", value, flush=True)
    except (exc.SQLAlchemyError, ValueError) as e:
        print("error", str(e).replace("\n", " "), flush=True)
