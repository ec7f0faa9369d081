"""Compiles the expressions that Django's SQLite backend evaluates in Python, and that DatabaseOperations can't replace."""

from typing import Any

from django.db import NotSupportedError
from django.db.models import Func, functions, lookups
from django.db.models.expressions import CombinedExpression, DurationExpression, ExpressionWrapper
from django.db.models.sql import compiler

from . import temporal
from .temporal import Sql, fill

# Functions of Django 6, by their SQL names, because 5.2 lacks their classes. A UUIDField stores no hyphens.
TEMPLATES = {
    "ANY_VALUE": "min(%(expressions)s)%(filter)s",
    "UUIDV4": "replace(uuid4(), '-', '')",
    "UUIDV7": "replace(uuid7(), '-', '')",
}


def kind(node: Any) -> str:
    return str(node.output_field.get_internal_type())


def operands(node: Any) -> tuple[Any, Any]:
    """The point in time and the duration of an addition or subtraction."""
    start, duration = (node.rhs, node.lhs) if node.connector == "+" and kind(node.lhs) == "DurationField" else (node.lhs, node.rhs)
    if node.connector not in ("+", "-") or kind(start) not in ("DateField", "DateTimeField", "TimeField"):
        raise NotSupportedError(f"rq_django cannot compute {kind(node.lhs)} {node.connector} {kind(node.rhs)}.")
    return start, duration


class SQLCompiler(compiler.SQLCompiler):
    def compile(self, node: Any) -> Any:
        if isinstance(node, DurationExpression):
            return self._duration_arithmetic(node)
        if isinstance(node, CombinedExpression) and node.connector == node.BITXOR:
            return fill("(({a} | {b}) & ~({a} & {b}))", a=self.compile(node.lhs), b=self.compile(node.rhs))
        if isinstance(node, functions.Random):
            return f"((random() & {2**53 - 1}) / {2**53}.0)", []
        if isinstance(node, functions.Cot):
            return fill("(1 / tan({x}))", x=self.compile(node.get_source_expressions()[0]))
        if isinstance(node, lookups.Regex):
            return self._regex(node)
        if isinstance(node, Func) and node.function in TEMPLATES and type(node).__module__.startswith("django."):
            return node.as_sql(self, self.connection, template=TEMPLATES[node.function])
        return super().compile(node)

    def _regex(self, node: Any) -> Sql:
        """Django's REGEXP is NULL if an operand is, so a CHECK passes. rq's is 0 for a NULL text, and fails for a NULL pattern."""
        text, pattern = node.process_lhs(self, self.connection), node.process_rhs(self, self.connection)
        return fill("CASE WHEN ({text}) IS NOT NULL AND ({pattern}) IS NOT NULL THEN {match} END", text=text, pattern=pattern, match=super().compile(node))

    def _duration_arithmetic(self, node: Any) -> Sql:
        """One operand is a duration, in microseconds. The other is a number, a date, a time or a datetime."""
        if node.connector in ("*", "/"):
            node.as_sqlite(self, self.connection)  # raises if an operand is no number
            return fill("({a} * {b})" if node.connector == "*" else "(CAST({a} AS REAL) / {b})", a=self.compile(node.lhs), b=self.compile(node.rhs))
        start, duration = operands(node)
        if kind(start) == "DateField":
            # As in Python, only the duration's whole days count.
            return fill(f"date({{x}}, ({node.connector}floor({{d}} / 86400000000.0)) || ' days')", x=self.compile(start), d=self.compile(duration))
        total = temporal.from_microseconds(self._microseconds(node))
        return fill("substr({x}, 12)", x=total) if kind(start) == "TimeField" else total

    def _microseconds(self, node: Any) -> Sql:
        """Adds up a chain of durations as numbers. Converting to text at each step would make the SQL grow exponentially."""
        while isinstance(node, ExpressionWrapper) and isinstance(node.get_source_expressions()[0], DurationExpression | ExpressionWrapper):
            node = node.get_source_expressions()[0]
        if not isinstance(node, DurationExpression):
            return temporal.microseconds(self.compile(node), kind(node))
        start, duration = operands(node)
        if kind(start) == "DateField":
            return temporal.microseconds(self.compile(node), "DateField")
        return fill(f"({{x}} {node.connector} CAST({{d}} AS INTEGER))", x=self._microseconds(start), d=self.compile(duration))


class SQLInsertCompiler(SQLCompiler, compiler.SQLInsertCompiler):
    pass


class SQLDeleteCompiler(SQLCompiler, compiler.SQLDeleteCompiler):
    pass


class SQLUpdateCompiler(SQLCompiler, compiler.SQLUpdateCompiler):
    pass


class SQLAggregateCompiler(SQLCompiler, compiler.SQLAggregateCompiler):
    pass
