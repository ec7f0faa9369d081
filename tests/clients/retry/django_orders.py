"""Places orders with Django, through the manual's retry helper."""

import os
import sys

import django
from django.conf import settings
from django.db import models
from driver import Pause, serve
from retry import run_transaction

settings.configure(DATABASES={"default": {"ENGINE": "rq_django", "NAME": sys.argv[1], "USER": os.environ["DATABASE_USER"], "PASSWORD": os.environ["DATABASE_TOKEN"]}})
django.setup()


class Product(models.Model):
    stock = models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "products"


class Order(models.Model):
    label = models.TextField()

    class Meta:
        app_label, db_table = "shop", "orders"


class Line(models.Model):
    order = models.ForeignKey(Order, models.CASCADE)

    class Meta:
        app_label, db_table = "shop", "lines"


def place(product_id: int, label: str, pause: Pause) -> list[int]:
    product = Product.objects.get(id=product_id)
    order = Order.objects.create(label=label)
    pause()
    lines = Line.objects.bulk_create([Line(order=order), Line(order=order)])
    product.stock -= 2
    product.save()
    return [order.id, *(line.id for line in lines)]


serve(lambda *order: run_transaction(lambda: place(*order)))
