"""Tests of what rq_django adds to Django's SQLite backend, compared with that backend: python backend_tests.py URL [TEST...]."""

import base64
import concurrent.futures
import contextlib
import datetime as dt
import decimal
import json
import os
import pathlib
import sqlite3
import sys
import threading
import time
import unittest
import urllib.request
import zoneinfo
from unittest import mock

import django
from django.conf import settings

URL = sys.argv.pop(1)
RQ = {"ENGINE": "rq_django", "NAME": URL, "USER": os.environ["DATABASE_USER"], "PASSWORD": os.environ["DATABASE_TOKEN"]}
PLAIN = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
settings.configure(USE_TZ=True, TIME_ZONE="UTC", DEFAULT_AUTO_FIELD="django.db.models.AutoField", DATABASES={
    "default": RQ, "plain": PLAIN, "rq local": {**RQ, "TIME_ZONE": "America/New_York"}, "plain local": {**PLAIN, "TIME_ZONE": "America/New_York"},
    **{mode: {**RQ, "OPTIONS": {"transaction_mode": mode}} for mode in ("IMMEDIATE", "EXCLUSIVE", "CONCURRENT")}})
django.setup()

from django.core.exceptions import ImproperlyConfigured
from django.db import IntegrityError, OperationalError, connection, connections, migrations, models, transaction
from django.db.migrations.executor import MigrationExecutor
from django.db.migrations.state import ProjectState
from django.db.models import F, Max, Value, Window, functions
from django.test.utils import CaptureQueriesContext
from rq_django import stream, temporal

ZONES = [*map(zoneinfo.ZoneInfo, ("UTC", "Europe/Berlin", "America/Chicago", "Australia/Lord_Howe", "Africa/Casablanca", "Asia/Kathmandu", "Pacific/Apia", "Etc/GMT-10")),
         dt.timezone(-dt.timedelta(hours=5, minutes=17))]


class Event(models.Model):
    at = models.DateTimeField(null=True)
    day = models.DateField(null=True)
    time = models.TimeField(null=True)
    span = models.DurationField(null=True)

    class Meta:
        app_label = "tests"


def other(**changes):
    return type(connections["default"])({**connection.settings_dict, **changes}, "other")


def run(database, sql, parameters=None):
    with database.cursor() as cursor:
        return cursor.execute(sql, parameters).fetchall()


class WithTable(unittest.TestCase):
    def setUp(self):
        for alias in ("default", "plain", "plain local"):
            with connections[alias].schema_editor() as editor:
                editor.create_model(Event)
            self.addCleanup(run, connections[alias], "DROP TABLE tests_event")


class Expressions(WithTable):
    def fill(self, aliases, zone):
        """Times around the zone's transitions, and at the ends of the range. After 2099, transitions repeat those of 400 years before."""
        changes = [time for z in (zone, zoneinfo.ZoneInfo("America/New_York")) for time in temporal.transitions(z)[::37] + temporal.transitions(z)[-2:]]
        changes += [time.replace(year=time.year + 400) for time in changes if time.year > 2090]
        times = [time + dt.timedelta(microseconds=shift) for time in changes for shift in (-1, 0, 3600 * 10**6)]
        times += [dt.datetime(*parts, tzinfo=dt.UTC) for parts in ((2, 1, 3), (1969, 12, 31, 23, 59, 59, 999999), (2021, 1, 3, 12), (2024, 2, 29, 1, 2, 3, 40), (9998, 7, 1))]
        for alias in aliases:
            Event.objects.using(alias).all().delete()
            Event.objects.using(alias).bulk_create([Event(), *(Event(at=t, day=t.date(), time=t.time(), span=dt.timedelta(hours=7 * i - 30, microseconds=i % 3))
                                                               for i, t in enumerate(times))])

    def same(self, aliases, expressions):
        """Compares the values as the database returns them: Django refuses to convert some times near a transition."""
        found = []
        for alias in aliases:
            sql, parameters = Event.objects.order_by("id").values_list("at", *expressions).query.get_compiler(alias).as_sql()
            found.append(run(connections[alias], sql, parameters))
        self.assertGreater(len(found[1]), 5)
        for ours, theirs in zip(*found, strict=True):
            self.assertEqual(ours, theirs)

    def test_time_zones(self):
        for aliases, zones in ((("default", "plain"), ZONES), (("rq local", "plain local"), ZONES[:3])):
            for zone in zones:
                with self.subTest(zone=zone, stored=aliases[0]):
                    self.fill(aliases, zone)
                    self.same(aliases, [*(functions.Extract("at", part, tzinfo=zone) for part in (*temporal.EXTRACT, "quarter", "week_day")),
                                        *(functions.Trunc("at", part, tzinfo=zone) for part in (*temporal.TRUNCATE, "quarter", "week")),
                                        functions.TruncDate("at", tzinfo=zone), functions.TruncTime("at", tzinfo=zone)])

    def test_arithmetic(self):
        self.fill(("default", "plain"), ZONES[1])
        later = F("at") + dt.timedelta(days=40, microseconds=1)
        self.same(("default", "plain"), [
            F("at") + F("span"), F("at") - F("span"), F("span") + F("at"), F("day") + F("span"), F("day") - F("span"), later - F("at"),
            F("day") - Value(dt.date(2000, 1, 1)), F("time") - Value(dt.time(12, 0, 0, 5)), functions.TruncMinute("time"), functions.TruncWeek("day"),
            models.ExpressionWrapper(F("span") / 4, models.FloatField()), functions.ExtractHour(later, tzinfo=ZONES[1]),
            functions.ExtractHour(Window(functions.Lag("at"), order_by="id"), tzinfo=ZONES[1]), functions.ExtractYear("day").bitxor(-77)])
        self.assertEqual(*(Event.objects.using(alias).aggregate(x=Max("at") + dt.timedelta(hours=1)) for alias in ("default", "plain")))

    def test_local_date_in_a_constraint(self):
        with connection.schema_editor() as editor:
            editor.add_constraint(Event, models.UniqueConstraint(functions.TruncDate("at", tzinfo=ZONES[1]), name="daily"))
        for hour in (21, 22):
            Event.objects.create(at=dt.datetime(2024, 7, 1, hour, tzinfo=dt.UTC))
        with self.assertRaises(IntegrityError):
            Event.objects.create(at=dt.datetime(2024, 7, 2, 3, tzinfo=dt.UTC))

    @unittest.skipIf(django.VERSION < (6, 1), "new in Django 6.0 and 6.1")
    def test_functions_of_django_6(self):
        Event.objects.bulk_create(Event(id=n) for n in (1, 2, 3))
        self.assertEqual(Event.objects.aggregate(any=models.AnyValue("id", filter=models.Q(id=2)),
                                                 all=models.StringAgg(functions.Cast("id", models.TextField()), Value(","), order_by="-id")),
                         {"any": 2, "all": "3,2,1"})
        with self.assertRaises(django.db.NotSupportedError):
            Event.objects.aggregate(models.BitOr("id"))

        class Ticket(models.Model):
            id = models.UUIDField(primary_key=True, db_default=functions.UUID7())
            secret = models.UUIDField(db_default=functions.UUID4())

            class Meta:
                app_label = "tests"

        with connection.schema_editor() as editor:
            editor.create_model(Ticket)
        self.addCleanup(run, connection, "DROP TABLE tests_ticket")
        for ticket in (Ticket.objects.create(), Ticket.objects.create()):
            self.assertEqual((ticket.id.version, ticket.secret.version), (7, 4))
            self.assertEqual(Ticket.objects.get(secret=ticket.secret), ticket)

    def test_regular_expressions(self):
        Event.objects.create()
        names = Event.objects.annotate(name=Value("Émile 42"))
        for lookup, pattern, count in (("regex", r"^\w+ \d{2}$", 1), ("regex", "^émile", 0), ("iregex", "^émile", 1)):
            self.assertEqual(names.filter(**{"name__" + lookup: pattern}).count(), count)

    def test_regular_expressions_and_null(self):
        class Contact(models.Model):
            phone = models.TextField(null=True)
            pattern = models.TextField(null=True)

            class Meta:
                app_label = "tests"
                constraints = (models.CheckConstraint(name="digits", condition=models.Q(phone__regex=r"^\d+%?$")),)

        found = {}
        for alias in ("default", "plain"):
            with connections[alias].schema_editor() as editor:
                editor.create_model(Contact)
            contacts = Contact.objects.using(alias).order_by("id")
            for phone, pattern in ((None, "5"), ("555", None), ("555", "5"), ("7%", "5")):
                contacts.create(phone=phone, pattern=pattern).validate_constraints()
            with self.assertRaises(IntegrityError):
                contacts.create(phone="none")
            conditions = [models.Q(phone__regex="5"), models.Q(phone__iregex=F("pattern"))]
            found[alias] = [(list(contacts.values_list(models.ExpressionWrapper(q, models.BooleanField()))), list(contacts.filter(q).values_list("id")))
                            for q in conditions + [~q for q in conditions]]
        self.assertEqual(found["default"], found["plain"])

    def test_missing_functions_fail(self):
        for query in (Event.objects.values(x=functions.MD5(Value("a"))), Event.objects.values(x=models.StdDev("id"))):
            with self.assertRaisesRegex(OperationalError, "no such function"):
                list(query)


class Connections(WithTable):
    def test_values(self):
        for value in (None, True, 2**63 - 1, -2**63, 2.0, 0.1 + 0.2, 5e-324, float("inf"), float("-inf"), float("nan"), "", "a\0b", 'é😀"value":Infinity',
                      b"", b"\0\xff", bytearray(b"abc"), decimal.Decimal("1.10"), dt.date(2020, 1, 2)):
            self.assertEqual(*(repr(run(connections[alias], "SELECT %s, typeof(%s), '%%'", [value, value])) for alias in ("default", "plain")))
        for value, error in ((2**63, OverflowError), (object(), django.db.ProgrammingError), ("\ud800", UnicodeEncodeError)):
            with self.assertRaises(error):
                run(connection, "SELECT %s", [value])

    def test_executemany_stops_at_an_error(self):
        with self.assertRaises(IntegrityError), connection.cursor() as cursor:
            cursor.executemany("INSERT INTO tests_event(id) VALUES(%s)", [[n] for n in (*range(600), 0, 601)])
        self.assertEqual(Event.objects.count(), 600)

    def test_bulk_operations_beyond_the_parameter_limit(self):
        count = connection.features.max_query_params + 1
        events = Event.objects.bulk_create(Event(span=dt.timedelta(n)) for n in range(count))
        self.assertEqual(len(Event.objects.in_bulk([event.id for event in events])), count)

    def test_version_in_a_write_transaction(self):
        with transaction.atomic():
            Event.objects.create()
            self.assertGreaterEqual(connection.get_database_version(), (3, 53))

    def test_conflict(self):
        with self.assertRaises(OperationalError) as caught, transaction.atomic():
            count = Event.objects.count()
            run(other(), "INSERT INTO tests_event(id) VALUES(7)")
            Event.objects.create(id=count + 1)
        self.assertEqual(caught.exception.__cause__.sqlite_errorname, "SQLITE_BUSY")
        self.assertEqual(list(Event.objects.values_list("id", flat=True)), [7])

    def test_close_rolls_back(self):
        database = other()
        database.set_autocommit(False)
        run(database, "INSERT INTO tests_event(id) VALUES(1)")
        database.close()
        self.assertEqual(Event.objects.count(), 0)

    def test_bad_settings(self):
        for changes, error, text in (({"NAME": "db.sqlite3"}, ImproperlyConfigured, "must be an http"), ({"NAME": "ws://localhost:1"}, ImproperlyConfigured, "must be an http"),
                                     ({"NAME": URL.replace("//", "//a:b@")}, ImproperlyConfigured, "USER and PASSWORD"),
                                     ({"OPTIONS": {"auth_token": "x"}}, ImproperlyConfigured, "unknown key 'auth_token'"),
                                     ({"NAME": URL + "/wrong"}, OperationalError, "HTTP 404"), ({"PASSWORD": "wrong"}, OperationalError, "Check USER and PASSWORD")):
            with self.subTest(changes), self.assertRaisesRegex(error, text):
                other(**changes).ensure_connection()

    def test_tests_never_erase_other_data(self):
        Event.objects.create()
        for name, text in ((None, "Tests need their own"), (URL, "left unchanged")):
            with self.assertRaisesRegex(ImproperlyConfigured, text):
                other(TEST={"NAME": name}).creation._create_test_db(0, autoclobber=True)
        with self.assertRaisesRegex(ImproperlyConfigured, "left unchanged"):
            other().creation._destroy_test_db(URL, 0)
        self.assertEqual(Event.objects.count(), 1)

    def test_idempotency_records_are_no_table(self):
        credentials = base64.b64encode("{USER}:{PASSWORD}".format(**RQ).encode()).decode()
        headers = {"Idempotency-Key": "one", "Authorization": "Basic " + credentials}
        urllib.request.urlopen(urllib.request.Request(URL + "/db/execute", b'["DELETE FROM tests_event"]', headers)).close()
        self.assertEqual(connection.introspection.table_names(), ["tests_event"])

    def test_dbshell(self):
        connection.client.runshell(["INSERT INTO tests_event(id) VALUES(3)"])
        self.assertEqual(Event.objects.get().id, 3)

    def test_closed_connection(self):
        database = other()
        cursor = database.cursor().cursor
        database.close()
        with self.assertRaises(sqlite3.ProgrammingError):
            cursor.execute("SELECT 1")


@contextlib.contextmanager
def requests_sent():
    """A list that gets the SQL of each HTTP request, with at most two words of each statement."""
    sent, post = [], stream.Endpoint.post

    def record(endpoint, body, headers):
        request = json.loads(body)["requests"][0]
        steps = request["batch"]["steps"] if "batch" in request else [request]
        sent.append([" ".join(step["stmt"]["sql"].split('"')[0].split()[:2]) for step in steps])
        return post(endpoint, body, headers)
    with mock.patch.object(stream.Endpoint, "post", record):
        yield sent


class Transactions(WithTable):
    INSERT = "INSERT INTO tests_event(id) VALUES(%s)"

    def assert_ids(self, *ids):
        self.assertEqual(tuple(Event.objects.order_by("id").values_list("id", flat=True)), ids)

    def test_begin_is_sent_with_the_first_statement(self):
        for alias, begin in (("default", "BEGIN"), *((mode, "BEGIN " + mode) for mode in ("IMMEDIATE", "EXCLUSIVE", "CONCURRENT"))):
            with self.subTest(alias), CaptureQueriesContext(connections[alias]) as logged, requests_sent() as sent:
                with transaction.atomic(alias):
                    event = Event.objects.using(alias).create()
                    self.assertEqual(Event.objects.using(alias).filter(id=event.id).update(day=None), 1)
                self.assertEqual(sent, [[begin, "INSERT INTO"], ["UPDATE"], ["COMMIT"]])
                self.assertEqual(logged[0]["sql"], begin)

    def test_an_empty_transaction_sends_nothing(self):
        committed = []
        with requests_sent() as sent:
            with transaction.atomic():
                transaction.on_commit(lambda: committed.append(True))
            with self.assertRaises(KeyError), transaction.atomic():
                raise KeyError
            Event.objects.create(id=1)
        self.assertEqual((sent, committed), ([["INSERT INTO"]], [True]))
        self.assertEqual(run(other(), "SELECT id FROM tests_event"), [(1,)])

    def test_executemany_without_autocommit(self):
        database = other()
        database.set_autocommit(False)
        with requests_sent() as sent, database.cursor() as cursor:
            self.assertEqual(cursor.executemany(self.INSERT, [(1,), (2,)]).rowcount, 2)
            database.rollback()
        self.assertEqual(sent, [["BEGIN", "INSERT INTO", "INSERT INTO"], ["ROLLBACK"]])
        self.assert_ids()

    def test_a_failed_first_statement_leaves_the_transaction_open(self):
        run(connection, self.INSERT, [1])
        for error, sql, parameters in ((IntegrityError, self.INSERT, [1]), (OperationalError, "SELEC", None), (OverflowError, self.INSERT, [2**70])):
            with self.subTest(error), transaction.atomic():
                self.assertRaises(error, run, connection, sql, parameters)
                run(connection, self.INSERT, [2])
                transaction.set_rollback(True)
            self.assert_ids(1)

    def test_a_failed_first_request_does_not_lose_the_begin(self):
        with transaction.atomic():
            with mock.patch.object(stream.Endpoint, "post", side_effect=stream.error("SQLITE_CANTOPEN", "unreachable")):
                self.assertRaises(OperationalError, run, connection, self.INSERT, [1])
            run(connection, self.INSERT, [2])
            transaction.set_rollback(True)
        self.assert_ids()

    def test_a_savepoint_comes_first(self):
        for rolls_back, kept in ((True, ()), (False, (2,))):
            with transaction.atomic():
                with self.assertRaises(KeyError), transaction.atomic():
                    Event.objects.create(id=1)
                    raise KeyError
                with transaction.atomic():
                    Event.objects.create(id=2)
                transaction.set_rollback(rolls_back)
            self.assert_ids(*kept)

    def test_begin_within_a_transaction(self):
        with transaction.atomic(), self.assertRaisesRegex(OperationalError, "within a transaction"):
            run(connection, "BEGIN")

    def test_the_readmes_loop_retries_a_conflict_at_commit(self):
        readme = (pathlib.Path(__file__).parents[3] / "packaging/django/README.md").read_text(encoding="utf-8")
        names = {"transaction": transaction, "OperationalError": OperationalError}
        exec("def retry" + readme.split("def retry")[1].split("```")[0], names)  # noqa: S102
        finished = []

        def append():
            count = Event.objects.count()
            Event.objects.create(id=count + 1)
            if not finished:
                run(other(), self.INSERT, [7])
            finished.append(count)
        names["retry"](append)
        self.assertEqual(finished, [0, 1])
        self.assert_ids(2, 7)


def set_concurrent(method):
    credentials = base64.b64encode("{USER}:{PASSWORD}".format(**RQ).encode()).decode()
    urllib.request.urlopen(urllib.request.Request(URL + "/db/concurrent", headers={"Authorization": "Basic " + credentials}, method=method)).close()


def begins(sent):
    return [sql for request in sent for sql in request if sql.startswith("BEGIN")]


class InConcurrentDatabase(WithTable):
    def setUp(self):
        super().setUp()
        set_concurrent("PUT")
        self.addCleanup(set_concurrent, "DELETE")
        self.addCleanup(run, connection, "DROP TABLE IF EXISTS django_migrations")

    def migrate(self, alias, operation, atomic=True):
        migration = migrations.Migration("change", "tests")
        migration.operations, migration.atomic = [operation], atomic
        executor = MigrationExecutor(connections[alias])
        executor.recorder.ensure_schema()
        executor.apply_migration(ProjectState(), migration)

    def assert_begins_with(self, alias, begin):
        with requests_sent() as sent, transaction.atomic(alias):
            Event.objects.using(alias).count()
        self.assertEqual(begins(sent), [begin])

    def test_a_backfill_during_live_inserts(self):
        stop, inserted = threading.Event(), threading.Semaphore(0)

        def insert():
            with contextlib.closing(connection):
                while not stop.is_set():
                    with transaction.atomic():
                        Event.objects.create()
                    inserted.release()
                    stop.wait(0.01)

        def backfill(_, editor):
            events = Event.objects.using(editor.connection.alias)
            ids = list(events.filter(day=None).values_list("id", flat=True))
            time.sleep(0.1)     # without the lock, an insert now changes that result
            self.assertEqual(events.filter(day=None).update(day=dt.date(2020, 1, 1)), len(ids))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            writer = pool.submit(insert)
            try:
                for alias in ("default", "IMMEDIATE", "CONCURRENT"):
                    for atomic in (True, False):
                        self.assertTrue(inserted.acquire(timeout=60))
                        self.migrate(alias, migrations.RunPython(backfill, atomic=True), atomic)
            finally:
                stop.set()
            writer.result()
        self.assertEqual(run(connection, "SELECT count(*) FROM django_migrations"), [(6,)])

    def test_only_the_migration_begins_exclusive(self):
        def fail(_, editor):
            run(editor.connection, "SELECT * FROM missing")

        for alias, begin in (("default", "BEGIN"), ("CONCURRENT", "BEGIN CONCURRENT")):
            self.migrate(alias, migrations.RunSQL("SELECT 1"))
            with requests_sent() as sent:
                self.migrate(alias, migrations.RunSQL("DELETE FROM tests_event"))
            statements = [sql for request in sent for sql in request if sql.startswith(("BEGIN", "DELETE", "INSERT", "COMMIT"))]
            self.assertEqual(statements, ["BEGIN EXCLUSIVE", "DELETE FROM", "INSERT INTO", "COMMIT"])
            self.assert_begins_with(alias, begin)
            for atomic in (True, False):
                self.assertRaisesRegex(OperationalError, "no such table", self.migrate, alias, migrations.RunPython(fail), atomic)
                self.assert_begins_with(alias, begin)
            with self.assertRaises(django.db.NotSupportedError), transaction.atomic(alias), connections[alias].schema_editor():
                pass
            self.assert_begins_with(alias, begin)

    def test_a_new_connection_migrates_with_the_lock(self):
        connections["CONCURRENT"].close()
        with requests_sent() as sent, connections["CONCURRENT"].schema_editor() as editor:
            editor.execute("DELETE FROM tests_event")
        self.assertEqual(begins(sent), ["BEGIN EXCLUSIVE"])
        self.assert_begins_with("CONCURRENT", "BEGIN CONCURRENT")

    def test_sqlmigrate_begins_no_transaction(self):
        collected = {}
        with requests_sent() as sent:
            for alias in ("plain", "default", "EXCLUSIVE"):
                with connections[alias].schema_editor(collect_sql=True) as editor:
                    editor.create_model(Event)
                    editor.add_index(Event, models.Index(fields=["day"], name="by_day"))
                collected[alias] = editor.collected_sql
                self.assertEqual(collected[alias], collected["plain"])
        self.assertEqual(begins(sent), [])
        self.assert_begins_with("EXCLUSIVE", "BEGIN EXCLUSIVE")

    def test_get_or_create_loses_a_race(self):
        """The other row arrives between the INSERT and the COMMIT, so the COMMIT reports the constraint."""
        def race(execute, sql, *arguments):
            result = execute(sql, *arguments)
            if sql.startswith("INSERT"):
                run(other(), "INSERT INTO tests_event(id, day) VALUES(7, '2020-01-01')")
            return result

        with connection.execute_wrapper(race):
            event, created = Event.objects.get_or_create(id=7)
        self.assertEqual((event.day, created), (dt.date(2020, 1, 1), False))


if __name__ == "__main__":
    unittest.main()
