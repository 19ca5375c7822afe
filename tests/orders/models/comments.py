"""A factory for comments, and violations of their constraints."""

from __future__ import annotations

from functools import partial
from typing import Any

from django.utils import timezone

from orders.models import Comment
from tests.audit.rules import Violation
from tests.orders.models.rows import a_checkout, a_name

NOW = timezone.now()
FOLLOWED_UP = {"follow_up_at": NOW, "followed_up_at": NOW, "followed_up_by": "staff:bob"}


def a_comment(**fields: Any) -> Comment:
    """Insert a staff comment."""
    checkout = fields.setdefault("checkout", a_checkout())
    comment = Comment(
        **{
            "id": a_name("com_"),
            "merchant": checkout.merchant,
            "is_by_staff": True,
            "author": "staff:ann",
            "text": "He calls again on Monday",
            **fields,
        }
    )
    comment.save(force_insert=True)
    return comment


VIOLATIONS = [
    Violation("comments_say_something", "empty text", partial(a_comment, text="")),
    *(
        Violation(
            "follow_ups_say_by_whom_and_when",
            f"a missing {name}",
            partial(a_comment, **{**FOLLOWED_UP, name: "" if name == "followed_up_by" else None}),
        )
        for name in FOLLOWED_UP
    ),
]
