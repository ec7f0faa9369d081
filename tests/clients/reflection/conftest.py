"""Makes this folder a project that SQLAlchemy's tests run in (../sqlalchemy_suite.py)."""

import pytest
from sqlalchemy.dialects import registry

registry.register("sqlite.rq", "dialects", "OfNode")
registry.register("sqlite.plain", "dialects", "Plain")
pytest.register_assert_rewrite("sqlalchemy.testing.assertions")
pytest_plugins = ["sqlalchemy.testing.plugin.pytestplugin"]
