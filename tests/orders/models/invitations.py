"""A factory for invitations, and violations of their constraints."""

from __future__ import annotations

import secrets
from functools import partial

from django.utils import timezone

from orders.models import Invitation
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant


def an_invitation(**fields):
    defaults = {
        "merchant": fields.get("merchant") or a_merchant(),
        "email": "ann@example.com",
        "role": "viewer",
        "token_hash": secrets.token_hex(32),
        "invited_by": "staff:bob",
        "created_at": timezone.now(),
        "expires_at": timezone.now(),
    }
    return Invitation.objects.create(**defaults | fields)


VIOLATIONS = [
    Violation(
        "one_invitation_per_token",
        "the same token",
        lambda: an_invitation(token_hash=an_invitation().token_hash),
    ),
    Violation(
        "one_pending_invitation_per_email",
        "in capitals",
        lambda: an_invitation(merchant=an_invitation().merchant, email="ANN@example.com"),
    ),
    Violation("invitation_role_is_known", "owner", partial(an_invitation, role="owner")),
]
