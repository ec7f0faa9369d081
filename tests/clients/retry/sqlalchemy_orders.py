"""Places orders with SQLAlchemy, through the manual's retry helper."""

import os
import sys

from driver import Pause, serve
from retry import run_transaction
from sqlalchemy import create_engine, event
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Product(Base):
    __tablename__ = "products"
    stock: Mapped[int]


class Order(Base):
    __tablename__ = "orders"
    label: Mapped[str]


class Line(Base):
    __tablename__ = "lines"
    order_id: Mapped[int]


def place(session: Session, product_id: int, label: str, pause: Pause) -> list[int]:
    product, order = session.get_one(Product, product_id), Order(label=label)
    session.add(order)
    session.flush()
    pause()
    lines = [Line(order_id=order.id), Line(order_id=order.id)]
    session.add_all(lines)
    product.stock -= 2
    session.flush()
    return [order.id, *(line.id for line in lines)]


engine = create_engine(sys.argv[1].replace("http://", "sqlite+libsql://") + "?secure=false", connect_args={"auth_token": os.environ["DATABASE_TOKEN"]})
event.listen(engine, "begin", lambda connection: connection.exec_driver_sql("BEGIN"))
serve(lambda *order: run_transaction(engine, lambda session: place(session, *order)))
