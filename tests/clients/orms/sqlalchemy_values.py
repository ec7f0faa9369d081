"""With the manual's modules database and int64, SQLAlchemy and pandas have the same results as on SQLite, or refuse the value."""

from unittest import TestCase

import database
import pandas
from int64 import Int64
from sqlalchemy import Integer, create_engine, exc, func, insert, select, text
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

LARGE = 1234567890123456789
check = TestCase()


def results(engine, integer):
    class Base(DeclarativeBase):
        pass

    class Post(Base):
        __tablename__ = "posts"
        id: Mapped[int] = mapped_column(integer, primary_key=True)
        size: Mapped[int | None] = mapped_column(integer)
        plain: Mapped[int | None]
        body: Mapped[bytes | None]

    Base.metadata.create_all(engine)
    with Session(engine) as session, session.begin():
        session.add_all([Post(id=LARGE, size=-2**63, plain=2**53 - 1, body=b"\0\xff"), Post(id=LARGE + 1, body=b""), Post(size=2**31 + 1), Post(size=None)])
    with Session(engine) as session, session.begin():
        session.get_one(Post, LARGE + 1).size = 2**63 - 1
        session.execute(insert(Post), [{"id": 1, "size": LARGE}, {"id": 2, "size": -LARGE}])
    with Session(engine) as session, check.assertRaises((OverflowError, exc.StatementError)):
        session.get(Post, 2**63)
    pandas.DataFrame({"id": [LARGE, 1]}).to_sql("frame", engine, index=False, dtype={"id": integer})
    with engine.connect() as connection:
        queries = [select(Post).order_by(Post.id), select(Post.id // 2**31).order_by(Post.id), select(func.max(Post.id) > LARGE),
                   select(Post.body).where(Post.id.in_([LARGE, 2])).order_by(Post.id)]
        return [repr(connection.execute(query).all()) for query in queries], pandas.read_sql("SELECT id FROM frame", connection)["id"].tolist()


check.assertEqual(results(database.engine, Int64), results(create_engine("sqlite://"), Integer))

for rows in ({"n": LARGE}, {"n": -2**53 - 1}, [{"n": 1}, {"n": LARGE}]):
    with check.assertRaises(OverflowError), database.engine.begin() as connection:
        connection.execute(text("INSERT INTO frame VALUES(:n)"), rows)
for method in (None, "multi"):
    with check.assertRaises(OverflowError):
        pandas.DataFrame({"id": [1, LARGE]}).to_sql("frame", database.engine, index=False, if_exists="append", method=method)
check.assertEqual(pandas.read_sql("SELECT id FROM frame", database.reader)["id"].tolist(), [LARGE, 1])
