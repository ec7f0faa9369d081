"""The tests are SQLAlchemy's."""

from sqlalchemy.testing.suite.test_reflection import *  # noqa: F403
