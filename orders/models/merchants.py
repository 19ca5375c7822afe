"""Merchants, the keys of their machines and the memberships of their people."""

from __future__ import annotations

import hmac
import secrets
from base64 import urlsafe_b64encode
from collections.abc import Mapping
from hashlib import sha256
from types import MappingProxyType
from typing import Any
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from django.conf import settings
from django.core.exceptions import ValidationError
from django.core.validators import RegexValidator
from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.base.emails import validate_email
from orders.models.secrets import decrypt

# An object of currencies and whole amounts, as PostgreSQL writes it.
LIMITS = r'^\{("[a-z]{3}": [0-9]{1,15}(, )?)*\}$'
MERCHANT_ID = r"^[a-z0-9][a-z0-9_-]{0,62}$"


def known_time_zone(name: str) -> None:
    """Demand a name of the IANA time zone database. Raises `ValidationError`."""
    try:
        ZoneInfo(name)
    except (ValueError, ZoneInfoNotFoundError, OSError) as error:
        raise ValidationError(
            f"{name!r} is not a valid time zone; use a name such as Europe/Berlin."
        ) from error


class Merchant(models.Model):
    """A tenant: whose orders, keys, people and provider account something is."""

    class Confirm(models.TextChoices):
        """Who confirms an order whose money is captured."""

        AUTOMATIC = "automatic"
        MANUAL = "manual"

    class Idempotency(models.TextChoices):
        """Whether completing a checkout without an idempotency key is refused."""

        REQUIRED = "required"
        OPTIONAL = "optional"

    class OrderPayments(models.TextChoices):
        """How many checkouts may be paid for one order of the merchant's own shop."""

        ONE = "one"
        MANY = "many"

    id = models.CharField(
        primary_key=True,
        max_length=63,
        validators=[
            RegexValidator(MERCHANT_ID, "Use up to 63 of a-z, 0-9, - and _, letter or digit first.")
        ],
    )
    name = models.CharField(max_length=200)
    currency = models.CharField(max_length=3)
    confirm = models.CharField(max_length=10, choices=Confirm, default=Confirm.AUTOMATIC)
    idempotency = models.CharField(max_length=10, choices=Idempotency, default=Idempotency.REQUIRED)
    # The database's default is for merchants from before there was a choice: they may be used to
    # several payments for one order, and keep them.
    order_payments = models.CharField(
        max_length=10,
        choices=OrderPayments,
        default=OrderPayments.ONE,
        db_default=OrderPayments.MANY,
    )
    # Whether an API request that widens spending needs a person's confirmation.
    requires_confirmation = models.BooleanField(default=False, db_default=False)
    # Where buyers' replies to receipts go.
    support_email = models.CharField(
        max_length=254, blank=True, default="", db_default="", validators=[validate_email]
    )
    # Whether each buyer gets a receipt when the payment is captured.
    sends_receipts = models.BooleanField(default=False, db_default=False)
    # The shop system that sets prices and receives orders; null for the built-in catalogue.
    store = models.ForeignKey(
        "Store",
        on_delete=models.PROTECT,
        related_name="+",
        null=True,
        editable=False,
        db_index=False,
    )
    # Where the merchant's days begin and end, for its people; the API uses UTC.
    time_zone = models.CharField(max_length=64, default="UTC", validators=[known_time_zone])
    # What support may refund of one order without a second person: currency → minor units. Nothing
    # in a currency that is not named.
    support_refund_limits = models.JSONField(default=dict, db_default={}, blank=True)
    # After a restore no money is moved until the provider's list was compared from `restored_since`
    # on; `compared_until` says how far that has come, and `closed_at` since when nothing is sent.
    restored_since = models.DateTimeField(null=True, blank=True)
    compared_until = models.DateTimeField(null=True, blank=True)
    closed_at = models.DateTimeField(null=True, blank=True)
    # Copies of the Stripe `ProviderCredential` for earlier releases, kept equal by triggers.
    stripe_secret_key_sealed = models.TextField(blank=True, default="")
    stripe_webhook_secret_sealed = models.TextField(blank=True, default="")
    created_at = models.DateTimeField(db_default=Now())

    # Handler name → the `ProviderCredential` to use without a query; see its `pin_to`.
    pinned_credentials: Mapping[str, Any] = MappingProxyType({})

    class Meta:
        permissions = [
            ("export_lists", "Can take lists away as CSV"),
            ("redeliver_events", "Can have events delivered again"),
            ("set_refund_limit", "Can set what support may refund alone"),
            ("set_provider", "Can set payment provider credentials"),
        ]
        constraints = [
            models.CheckConstraint(
                condition=Q(id__regex=MERCHANT_ID), name="merchant_ids_are_plain"
            ),
            models.CheckConstraint(
                condition=Q(support_refund_limits__regex=LIMITS),
                name="support_refund_limits_are_amounts",
            ),
            models.CheckConstraint(
                condition=Q(confirm__in=["automatic", "manual"]), name="merchant_confirm_is_known"
            ),
            models.CheckConstraint(
                condition=Q(idempotency__in=["required", "optional"]),
                name="merchant_idempotency_is_known",
            ),
            models.CheckConstraint(
                condition=Q(order_payments__in=["one", "many"]),
                name="merchant_order_payments_are_known",
            ),
        ]

    def __str__(self) -> str:
        return self.id

    @property
    def support_refund_limit(self) -> int:
        """The limit in the merchant's own currency."""
        return self.support_refund_limits.get(self.currency, 0)

    @support_refund_limit.setter
    def support_refund_limit(self, amount: int) -> None:
        limits = self.support_refund_limits | {self.currency: amount}
        self.support_refund_limits = {code: limit for code, limit in limits.items() if limit}

    @property
    def confirms_at_once(self) -> bool:
        """Whether an order is confirmed as soon as its money is taken."""
        return self.confirm == self.Confirm.AUTOMATIC

    @property
    def stripe_secret_key(self) -> str:
        """The merchant's Stripe key in the clear; raises `SecretUnreadable`."""
        return decrypt(self.stripe_secret_key_sealed)

    @property
    def stripe_webhook_secret(self) -> str:
        """The merchant's Stripe signing secret in the clear; raises `SecretUnreadable`."""
        return decrypt(self.stripe_webhook_secret_sealed)


class ApiKey(models.Model):
    """A machine's key, of which only a hash is kept. Keys of one name are one actor.

    The secret part has 256 random bits, so a plain SHA-256 is enough; the prefix names the key
    to people and may be shown and logged.
    """

    class Role(models.TextChoices):
        """What the bearer may do."""

        AGENT = "agent"
        MERCHANT = "merchant"
        OPERATOR = "operator"

    id = models.BigAutoField(primary_key=True)
    merchant = models.ForeignKey(Merchant, on_delete=models.PROTECT, related_name="api_keys")
    role = models.CharField(max_length=10, choices=Role)
    name = models.CharField(max_length=100)
    prefix = models.CharField(max_length=40)
    hash = models.CharField(max_length=64)
    # Whether this agent key can complete a checkout only under a mandate.
    requires_mandate = models.BooleanField(default=False, db_default=False)
    # Whether requests must be signed. It stays set when the last public key is revoked.
    requires_signature = models.BooleanField(default=False, db_default=False)
    # The actor who was shown its secret; empty where nobody wrote it down.
    created_by = models.CharField(max_length=255, blank=True, default="", db_default="")
    created_at = models.DateTimeField(db_default=Now())
    last_used_at = models.DateTimeField(null=True)
    revoked_at = models.DateTimeField(null=True)

    class Meta:
        verbose_name = "API key"
        constraints = [
            models.UniqueConstraint(fields=["prefix"], name="one_api_key_per_prefix"),
            models.UniqueConstraint(fields=["hash"], name="one_api_key_per_secret"),
            models.CheckConstraint(
                condition=Q(role__in=["agent", "merchant", "operator"]),
                name="api_key_role_is_known",
            ),
        ]

    def __str__(self) -> str:
        return self.prefix

    @property
    def actor(self) -> str:
        """Who acts with this key: `agent:NAME`, `merchant:NAME`, `operator:NAME`."""
        return f"{self.role}:{self.name}"

    @classmethod
    def agent_names(cls, merchant_id: str) -> list[str]:
        """Return the sorted names of the merchant's agent keys that are not revoked."""
        keys = cls.objects.filter(merchant=merchant_id, role=cls.Role.AGENT, revoked_at=None)
        return sorted(set(keys.values_list("name", flat=True)))


def new_api_key(role: str, intent: str = "", *, secret_key: str = "") -> tuple[str, str, str]:
    """Return a fresh key as (whole key, readable prefix, hash); the whole key is shown once.

    The same intent, which is a random text that nobody else knows, always makes the same key: a
    form that is sent twice makes one, and both answers can show it although it is kept nowhere.
    `secret_key` is a former one, for a form that was sent again after the change.
    """
    signing_key = (secret_key or settings.SECRET_KEY).encode()
    seed = intent.encode() or secrets.token_bytes(32)
    name, secret = (
        hmac.digest(signing_key, b"api-key:%s:%s" % (part, seed), "sha256")
        for part in (b"name", b"secret")
    )
    prefix = f"svx_{role}_{name.hex()[:8]}"
    full_key = f"{prefix}_{urlsafe_b64encode(secret).decode().rstrip('=')}"
    return full_key, prefix, hash_api_key(full_key)


def hash_api_key(full_key: str) -> str:
    """Return what is stored of a key."""
    return sha256(full_key.encode()).hexdigest()


class Member(models.Model):
    """A person who may use one merchant's order pages."""

    class Role(models.TextChoices):
        """Whether the person may act or only look."""

        VIEWER = "viewer"
        MANAGER = "manager"

    id = models.BigAutoField(primary_key=True)
    user = models.OneToOneField(
        settings.AUTH_USER_MODEL, on_delete=models.CASCADE, related_name="membership"
    )
    merchant = models.ForeignKey(Merchant, on_delete=models.PROTECT, related_name="members")
    role = models.CharField(max_length=10, choices=Role)

    class Meta:
        permissions = [("end_access", "Can end what people of merchants may do")]
        constraints = [
            models.CheckConstraint(
                condition=Q(role__in=["viewer", "manager"]), name="member_role_is_known"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.user} at {self.merchant_id}"
