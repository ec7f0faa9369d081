"""The shop in SQLAlchemy. The modules database and retry come from the manual."""

from database import engine
from driver import SoldOut, serve
from retry import run_transaction
from sqlalchemy import ForeignKey, select, update
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, relationship


class Base(DeclarativeBase):
    id: Mapped[int] = mapped_column(primary_key=True)


class Product(Base):
    __tablename__ = "products"
    price: Mapped[int]
    stock: Mapped[int]
    views: Mapped[int]


class Customer(Base):
    __tablename__ = "customers"
    email: Mapped[str] = mapped_column(unique=True)
    checkouts: Mapped[int] = mapped_column(default=0)


class Line(Base):
    __tablename__ = "lines"
    order_id: Mapped[int] = mapped_column(ForeignKey("orders.id", ondelete="CASCADE"))
    product_id: Mapped[int] = mapped_column(ForeignKey("products.id"))
    quantity: Mapped[int]
    product: Mapped[Product] = relationship()


class Order(Base):
    __tablename__ = "orders"
    label: Mapped[str] = mapped_column(unique=True)
    customer_id: Mapped[int] = mapped_column(ForeignKey("customers.id"))
    total: Mapped[int]
    lines: Mapped[list[Line]] = relationship(cascade="all, delete-orphan")


def run(request, work):
    if request.retry:
        return run_transaction(engine, work)
    with Session(engine) as session, session.begin():
        return work(session)


def customer_for(session, email):
    customer = session.scalar(select(Customer).where(Customer.email == email))
    if customer is None:
        session.add(customer := Customer(email=email))
        session.flush()
    return customer


def checkout(request):
    def work(session):
        customer = customer_for(session, request.email)
        cart = [(session.get_one(Product, product), quantity) for product, quantity in request.cart]
        order = Order(label=request.label, customer_id=customer.id, total=sum(p.price * n for p, n in cart), lines=[])
        session.add(order)
        session.flush()
        request.reached("insert")
        for product, quantity in cart:
            if product.stock < quantity:
                raise SoldOut(product.id)
            product.stock -= quantity
            order.lines.append(Line(product=product, quantity=quantity))
        customer.checkouts += 1
        session.flush()
        request.reached("commit")
        return [customer.id, order.id, *(line.id for line in order.lines)]
    return run(request, work)


def cancel(request):
    def work(session):
        order = session.scalar(select(Order).where(Order.label == request.label))
        if order is None:
            return False
        for line in order.lines:
            line.product.stock += line.quantity
        session.delete(order)
        return True
    return run(request, work)


def register(request):
    return run(request, lambda session: customer_for(session, request.email).id)


def view(request):
    def work(session):
        session.execute(update(Product).where(Product.id == request.product).values(views=Product.views + 1))
        return session.get_one(Product, request.product).views
    return run(request, work)


serve(checkout, cancel, register, view)
