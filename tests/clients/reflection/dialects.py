"""SQLAlchemy's dialect for SQLite, with a connection to a node or to a file, and what its tests may ask of both."""

from libsql_client import dbapi2
from sqlalchemy import pool
from sqlalchemy.dialects import registry
from sqlalchemy.dialects.sqlite.pysqlite import SQLiteDialect_pysqlite
from sqlalchemy.testing import exclusions, provision, requirements

registry.register("sqlite.plain", __name__, "Plain")
registry.register("sqlite.rq", __name__, "OfNode")


class Plain(SQLiteDialect_pysqlite):
    driver, supports_statement_cache = "plain", True

    @classmethod
    def get_pool_class(cls, url):
        return pool.SingletonThreadPool

    @classmethod
    def load_provisioning(cls):
        """Not that of SQLite's dialect, which attaches a second database."""
        provision.temp_table_keyword_args.for_db("sqlite")(lambda config, engine: {"prefixes": ["TEMPORARY"]})


class OfNode(Plain):
    """The database of the URL is the name of a session."""
    driver, supports_statement_cache = "rq", True

    @classmethod
    def import_dbapi(cls):
        return dbapi2

    def on_connect(self):
        """A node can't call functions of Python."""

    def create_connect_args(self, url):
        return ["ws://%s:%d/session/%s/" % (url.host, url.port, url.database)], {"timeout": 60, "check_same_thread": False}


class Requirements(requirements.SuiteRequirements):
    """A node has one database, so there are no schemas."""
    schemas = schema_reflection = implicitly_named_constraints = exclusions.closed()
    views = temporary_views = temp_table_names = has_temp_table = temp_table_reflect_indexes = exclusions.open()
    check_constraint_reflection = inline_check_constraint_reflection = reflects_pk_names = reflect_table_options = exclusions.open()
    foreign_key_constraint_option_reflection_ondelete = foreign_key_constraint_option_reflection_onupdate = exclusions.open()
    fk_constraint_option_reflection_ondelete_restrict = fk_constraint_option_reflection_onupdate_restrict = exclusions.open()
    indexes_with_expressions = indexes_check_column_order = server_defaults = expression_server_defaults = exclusions.open()
    computed_columns = computed_columns_stored = computed_columns_virtual = computed_columns_reflect_persisted = exclusions.open()
