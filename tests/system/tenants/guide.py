#!/usr/bin/env python3
"""Runs the examples of docs/migrations.md, and those for customers in docs/databases.md. With --alembic, also that one, which needs pip."""

import os
import re
import sys
import textwrap

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
import cases
from client_libraries import languages
from operating.guide import administrator, blocks, is_for_customers

CREATE, *OPERATE = (block for block in blocks("docs/databases.md") if is_for_customers(block[1]))
PAGE = [CREATE, *blocks("docs/migrations.md"), *OPERATE]


def run_alembic(reader, block):
    languages.pip(str(reader.directory), "sqlalchemy-libsql", "SQLAlchemy", "alembic")
    reader.env["PATH"] += os.pathsep + str(reader.directory / "venv/bin")
    reader.run("alembic init orm; alembic revision --rev-id first; sed -i 's/^    pass/    op.create_table(\"notes\", sa.Column(\"v\", sa.Text))/' orm/versions/*.py")
    env = reader.directory / "orm/env.py"
    env.write_text(re.sub(r"(?s)    connectable = engine_from_config.*?\n    \)\n", textwrap.indent(dict(PAGE)["python"], "    "), env.read_text()))
    reader.run(block)
    found = reader.run("rqsql --databases 'shop-*' -csv -noheader 'SELECT version_num FROM alembic_version LEFT JOIN notes'")
    reader.c.check(found.split() == ["shop-ann,first", "shop-bob,first"], "Alembic has migrated both: " + found)


def the_page(c):
    admin, reader = administrator(c)
    shop = admin.within("shop-ann")
    for block in (text for language, text in PAGE if language == "sh"):
        if "alembic" in block:
            if c.args.alembic:
                run_alembic(reader, block)
        elif "/changes" in block:
            output = reader.run(block.replace("-u admin", '-u "admin:$RQSQL_PASSWORD"').replace("?", "?once&from=0&"))
            c.check(re.search('"database":"shop-ann".*"item":"pen"', output), "the stream: " + output)
        elif "--as-of" in block:
            reader.run(block)
            c.check(shop.rows("SELECT item FROM orders") == [("pen",)], "the restore")
        elif "\n# " in block:
            reader.run_block(block)
        else:
            reader.run(block)
    c.check("shop-bob" not in reader.run("rqctl database list; rqctl user list"), "the customer is gone")


if __name__ == "__main__":
    parser = cases.arguments(__doc__)
    parser.add_argument("--alembic", action="store_true")
    sys.exit(cases.main([the_page], cases.Case, parser.parse_args()))
