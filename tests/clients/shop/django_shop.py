"""Django, with its own migrations, on the backend in packaging/django."""

import os
import sys

import django
from django.conf import settings

import shop

DATABASES = {name: {"ENGINE": "rq_django", "NAME": "http://" + address} for name, address in shop.addresses().items()}
settings.configure(DATABASES={"default": DATABASES["0"], **DATABASES}, TIME_ZONE="UTC", USE_TZ=True, DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
                   INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "store"])
os.makedirs("store/migrations", exist_ok=True)
for name, text in (("__init__.py", ""), ("migrations/__init__.py", ""), ("models.py", """
from django.db import models
class Item(models.Model):
    name = models.CharField(max_length=20)
    stock = models.PositiveIntegerField()
    class Meta: db_table = "items"
class Order(models.Model):
    name = models.CharField(max_length=60, unique=True)
    item = models.ForeignKey(Item, models.CASCADE)
    count = models.IntegerField(default=1)
    class Meta: db_table = "orders"
""")):
    with open(os.path.join("store", name), "w", encoding="utf-8") as f:
        f.write(text)
sys.path.insert(0, os.getcwd())
django.setup()

from django.core.management import call_command  # pylint: disable=wrong-import-position
from django.db import connections, transaction  # pylint: disable=wrong-import-position
from django.db.models import F  # pylint: disable=wrong-import-position
from store.models import Item, Order  # pylint: disable=wrong-import-position


def connect(address):
    alias = next(name for name, there in shop.addresses().items() if there == address)
    connections[alias].close()
    return alias


def migrate(alias):
    call_command("makemigrations", "store", verbosity=0)
    call_command("migrate", database=alias, verbosity=0)
    Item.objects.using(alias).bulk_create([Item(name="thing %d" % i, stock=shop.STOCK) for i in range(shop.THINGS)])


def buy(alias, name, thing, count):
    with transaction.atomic(using=alias):
        item = Item.objects.using(alias).get(name=thing)
        if item.stock < count:
            return False
        Item.objects.using(alias).filter(pk=item.pk).update(stock=F("stock") - count)
        Order.objects.using(alias).create(name=name, item=item, count=count)
    return True


shop.main(connect, migrate, buy)
