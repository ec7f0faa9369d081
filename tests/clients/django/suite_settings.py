"""Settings for Django's own test suite. RQ_DATABASES has the settings of two empty databases; without them the tests use SQLite files."""

import json
import os
import unittest

import django
from django.test.runner import DiscoverRunner

OURS = json.loads(os.environ["RQ_DATABASES"])
DATABASES = {alias: {"ENGINE": "rq_django", **OURS[i], "TEST": {"NAME": OURS[i]["NAME"]}} if OURS else
             {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:", "OPTIONS": {"init_command": "PRAGMA synchronous=OFF"},
              "TEST": {"NAME": "%s.%s.db" % (os.environ["OUTCOMES"], alias)}}
             for i, alias in enumerate(("default", "other"))}
SECRET_KEY = "not secret"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
if django.VERSION < (6, 0):    # later tests expect the new default
    DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = False
TEST_RUNNER = "suite_settings.Runner"


class Result(unittest.TextTestResult):
    passed = []

    def addSuccess(self, test):
        super().addSuccess(test)
        self.passed.append(test.id())


class Runner(DiscoverRunner):
    """Writes {test: [outcome, detail]} to the file OUTCOMES."""

    def get_resultclass(self):
        return Result

    def run_suite(self, suite, **kwargs):
        result = super().run_suite(suite, **kwargs)
        outcomes = {test: ["passed", ""] for test in result.passed}
        for outcome, tests in (("skipped", result.skipped), ("expected failure", result.expectedFailures), ("failed", result.failures + result.errors),
                               ("failed", [(test, "unexpected success") for test in result.unexpectedSuccesses])):
            for test, detail in tests:
                outcomes[getattr(test, "test_case", test).id()] = [outcome, detail]    # a subtest counts for its test
        with open(os.environ["OUTCOMES"], "w", encoding="utf-8") as f:
            json.dump(outcomes, f)
        return result
