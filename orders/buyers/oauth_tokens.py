"""Delete OAuth codes, tokens and clients. Connections and their budgets stay."""

from __future__ import annotations

from datetime import datetime, timedelta

from django.conf import settings
from django.db import transaction
from django.db.models import Exists, OuterRef, Q, QuerySet

from audit.record import record
from orders.core.audit_entries import change_entry
from orders.models import Connection, OAuthAccessToken, OAuthClient, OAuthCode, OAuthRefreshToken

UNUSED_CLIENT_LIFETIME = timedelta(days=30)
MAX_UNUSED_CLIENTS = 10_000


def prune_oauth(*, now: datetime) -> None:
    """Delete expired codes and tokens, and old clients that no buyer has ever connected."""
    idle_since = now - settings.OAUTH_REFRESH_LIFETIME
    OAuthCode.objects.filter(expires__lt=now).delete()
    # A rotated token is kept for as long, so that its reuse is noticed.
    OAuthRefreshToken.objects.filter(
        Q(revoked__lt=idle_since)
        | Q(access_token__expires__lt=idle_since)
        | Q(revoked=None, access_token=None)
    ).delete()
    # A refresh token needs its access token, whose expiry starts its idle time.
    OAuthAccessToken.objects.filter(expires__lt=now, refresh_token=None).delete()
    _unused_clients().filter(updated__lt=now - UNUSED_CLIENT_LIFETIME).delete()


def evict_unused_clients() -> None:
    """Delete the oldest unused clients. Refusing new ones would let a flood block registration."""
    ids = _unused_clients().order_by("-id").values_list("id", flat=True)
    if oldest := list(ids[MAX_UNUSED_CLIENTS - 1 :]):
        _unused_clients().filter(id__in=oldest).delete()


def count_signed_in_assistants() -> int:
    """Return the number of live connections that have a refresh token."""
    tokens = OAuthRefreshToken.objects.filter(user=OuterRef("id"), revoked=None)
    return Connection.objects.filter(Exists(tokens), revoked_at=None).count()


@transaction.atomic
def sign_out_assistants(*, actor: str, now: datetime) -> None:
    """Delete all assistants' codes and tokens, so that buyers must authorise them again."""
    facts = {"connections": count_signed_in_assistants()}
    OAuthCode.objects.all().delete()
    OAuthRefreshToken.objects.all().delete()
    OAuthAccessToken.objects.exclude(user=None).delete()
    record([change_entry("sign_out_assistants", actor=actor, now=now, facts=facts)])


def _unused_clients() -> QuerySet[OAuthClient]:
    connections = Connection.objects.filter(client_id=OuterRef("client_id"))
    return OAuthClient.objects.filter(~Exists(connections))
