"""In the mode `immediate`, the manual's `reader` keeps its snapshot and doesn't block a writer."""

import time
from unittest import TestCase

from database import engine, reader
from sqlalchemy import text
from sqlalchemy.orm import Session

COUNT, INSERT = text("SELECT count(*) FROM customers"), text("INSERT INTO customers(email) VALUES(random())")
check = TestCase()

for before in range(3):     # The two engines reuse each other's connections.
    with Session(reader) as session:
        check.assertEqual(session.scalar(COUNT), before)
        start = time.monotonic()
        with engine.begin() as connection:
            connection.execute(INSERT)
        check.assertLess(time.monotonic() - start, 4, "the writer would wait 5 s for the lock")
        check.assertEqual(session.scalar(COUNT), before)
        with check.assertRaisesRegex(ValueError, "(?i)read.?only"):
            session.execute(INSERT)
