"""Django's connection, which does what it reads: a line is begin, commit, rollback or SQL."""

import os
import sys

import django
from django.conf import settings

settings.configure(DATABASES={"default": {"ENGINE": "rq_django", "NAME": sys.argv[1], "USER": os.environ["DATABASE_USER"], "PASSWORD": os.environ["DATABASE_TOKEN"]}})
django.setup()

from django.db import connection, transaction

block = None
for line in sys.stdin:
    command, value = line.strip(), ""
    try:
        if command == "begin":
            block = transaction.atomic()
            block.__enter__()
        elif command in ("commit", "rollback"):
            ended, block = block, None
            if ended is not None:
                ended.__exit__(*((None, None, None) if command == "commit" else (ValueError, ValueError(), None)))
        else:
            with connection.cursor() as cursor:
                cursor.execute(command)
                value = (cursor.fetchone() or [""])[0] if cursor.description else ""
        print("ok", value, flush=True)
    except Exception as e:  # noqa: BLE001  # of the driver, or of Django around it
        print("error", type(e).__name__, str(e).replace("\n", " "), flush=True)
