"""Short conditions for check constraints, which PostgreSQL parses again for each statement."""

from __future__ import annotations

from django.db.models import BooleanField, Func, Q


def one_of(field: str, *words: str) -> Q:
    """Like `field__in`, but stored as one constant instead of a cast and a node for each word."""
    template = f"%(expressions)s = ANY('{{{','.join(words)}}}')"
    return Q(Func(field, template=template, output_field=BooleanField()))
