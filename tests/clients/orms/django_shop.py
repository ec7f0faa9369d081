"""The shop in Django. The modules connection and retry come from the manual."""

import contextlib
import importlib

from django.db import models, transaction
from driver import SoldOut, serve
from retry import run_transaction

importlib.import_module("connection")    # configures Django


class Product(models.Model):
    price = models.IntegerField()
    stock = models.IntegerField()
    views = models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "products"


class Customer(models.Model):
    email = models.TextField(unique=True)
    checkouts = models.IntegerField(default=0)

    class Meta:
        app_label, db_table = "shop", "customers"


class Order(models.Model):
    label = models.TextField(unique=True)
    customer = models.ForeignKey(Customer, models.CASCADE)
    total = models.IntegerField(default=0)

    class Meta:
        app_label, db_table = "shop", "orders"


class Line(models.Model):
    order = models.ForeignKey(Order, models.CASCADE)
    product = models.ForeignKey(Product, models.PROTECT)
    quantity = models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "lines"


def run(request, work, block=transaction.atomic):
    if request.retry:
        return run_transaction(work)
    with block():
        return work()


def checkout(request):
    def work():
        customer, _ = Customer.objects.get_or_create(email=request.email)
        products = Product.objects.in_bulk([product for product, _ in request.cart])
        order = Order.objects.create(label=request.label, customer=customer, total=sum(products[p].price * n for p, n in request.cart))
        request.reached("insert")
        for product_id, quantity in request.cart:
            product = products[product_id]
            if product.stock < quantity:
                raise SoldOut(product_id)
            product.stock -= quantity
            product.save()
        lines = Line.objects.bulk_create([Line(order=order, product_id=p, quantity=n) for p, n in request.cart])
        customer.checkouts += 1
        customer.save()
        request.reached("commit")
        return [customer.id, order.id, *(line.id for line in lines)]
    return run(request, work)


def cancel(request):
    def work():
        order = Order.objects.filter(label=request.label).first()
        if order is None:
            return False
        for line in order.line_set.all():
            Product.objects.filter(id=line.product_id).update(stock=models.F("stock") + line.quantity)
        order.delete()
        return True
    return run(request, work)


def register(request):
    return run(request, lambda: Customer.objects.get_or_create(email=request.email)[0].id, contextlib.nullcontext)


def view(request):
    Product.objects.filter(id=request.product).update(views=models.F("views") + 1)
    return Product.objects.get(id=request.product).views


serve(checkout, cancel, register, view)
