"""Makes book.title NOT NULL in Alembic's batch mode, on a connection that is set up as in its generated env.py."""

import os

import sqlalchemy
from alembic.migration import MigrationContext
from alembic.operations import Operations

scheme, address = os.environ["DATABASE_URL"].split("://")
engine = sqlalchemy.create_engine(f"sqlite+libsql://{address}?secure={scheme == 'https'}", poolclass=sqlalchemy.NullPool,
                                  connect_args={"auth_token": os.environ["DATABASE_TOKEN"]})
with engine.connect() as connection:
    context = MigrationContext.configure(connection)
    with context.begin_transaction(_per_migration=True), Operations(context).batch_alter_table("book") as book:
        book.alter_column("title", existing_type=sqlalchemy.Text, nullable=False)
