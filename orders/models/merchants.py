"""Merchants, their API keys and their team members."""

from __future__ import annotations

import hmac
import secrets
from base64 import urlsafe_b64encode
from collections.abc import Callable, Mapping
from hashlib import sha3_256, sha256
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

# Matches a JSON object of currency codes and integer amounts, in PostgreSQL's text format.
LIMITS = r'^\{("[a-z]{3}": [0-9]{1,15}(, )?)*\}$'
MERCHANT_ID = r"^[a-z0-9][a-z0-9_-]{0,62}$"


def validate_time_zone(name: str) -> None:
    """Validate an IANA time zone name. Raises `ValidationError`."""
    try:
        ZoneInfo(name)
    except (ValueError, ZoneInfoNotFoundError, OSError) as error:
        raise ValidationError(
            f"{name!r} is not a valid time zone; use a name such as Europe/Berlin."
        ) from error


class Merchant(models.Model):
    """A tenant, which owns orders, API keys, users and provider accounts."""

    class Confirm(models.TextChoices):
        """How an order is confirmed once its payment is captured."""

        AUTOMATIC = "automatic"
        MANUAL = "manual"

    class Idempotency(models.TextChoices):
        """Whether completing a checkout requires an idempotency key."""

        REQUIRED = "required"
        OPTIONAL = "optional"

    class OrderPayments(models.TextChoices):
        """How many checkouts can be paid for one merchant order id."""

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
    order_payments = models.CharField(
        max_length=10,
        choices=OrderPayments,
        default=OrderPayments.ONE,
        db_default=OrderPayments.ONE,
    )
    # Whether the rule in `orders.checkouts.repeats` also applies to API keys.
    refuses_repeats = models.BooleanField(default=True, db_default=True)
    # Whether an API request that increases spending authority needs a user's approval.
    requires_confirmation = models.BooleanField(default=False, db_default=False)
    # Whether it has a live provider. Derived from its credentials, which SQL cannot read.
    is_live = models.BooleanField(default=False, db_default=False, editable=False)
    # The names of agents that need a mandate, with or without an API key. Every purchase reads this
    # row, so a new name applies before cached keys expire.
    enforced_agents = models.JSONField(null=True, blank=True, editable=False)
    # The Reply-To of receipts.
    support_email = models.CharField(
        max_length=254, blank=True, default="", db_default="", validators=[validate_email]
    )
    # Whether each buyer gets a receipt when the payment is captured. Off for older merchants.
    sends_receipts = models.BooleanField(default=True, db_default=False)
    # Whether buyers are emailed about parcels and refunds. Off for merchants that predate it.
    sends_updates = models.BooleanField(default=True, db_default=False)
    # Whether managers are emailed about each new order.
    notifies_new_orders = models.BooleanField(default=False, db_default=False)
    # For receipts: the seller's legal name and address on several lines, and its tax number.
    seller_address = models.CharField(max_length=500, blank=True, default="", db_default="")
    tax_number = models.CharField(max_length=100, blank=True, default="", db_default="")
    # Whether buyers can sign in and connect assistants. It is off for merchants that predate it.
    accepts_buyers = models.BooleanField(default=True, db_default=False)
    # The shop system that sets prices and receives orders; null for the built-in catalogue.
    store = models.ForeignKey(
        "Store",
        on_delete=models.PROTECT,
        related_name="+",
        null=True,
        editable=False,
        db_index=False,
    )
    # The last answer to an import's question about tracked products without a count.
    uncounted_stock = models.CharField(max_length=10, default="", db_default="", blank=True)
    # The last answer to an import's question about gift cards.
    imported_gift_cards = models.CharField(max_length=10, default="", db_default="", blank=True)
    # Set when a shipping option is deleted; see `ships_without_option`.
    had_shipping_option = models.BooleanField(default=False, db_default=False, editable=False)
    # The steps of the setup checklist that a manager has skipped, separated by spaces.
    skipped_steps = models.CharField(max_length=100, default="", db_default="", blank=True)
    # The time zone that defines days for the merchant's users. The API uses UTC.
    time_zone = models.CharField(max_length=64, default="UTC", validators=[validate_time_zone])
    # Distinguishes a chosen UTC from the default; see `chosen_time_zone`.
    has_chosen_time_zone = models.BooleanField(default=False, db_default=False, editable=False)
    # The locale of buyers whose checkout and browser name none that has a translation.
    locale = models.CharField(max_length=35, default="en", db_default="en")
    # The amount that support can refund per order without approval: currency → minor units. The
    # limit for an unlisted currency is zero.
    support_refund_limits = models.JSONField(default=dict, db_default={}, blank=True)
    # After a restore, no money moves while `restored_since` is set. `compared_until` is the start
    # of a lost period that has no `UnreadPeriod` rows yet. `closed_at` is when submissions stopped,
    # and stays set until every provider has been read.
    restored_since = models.DateTimeField(null=True, blank=True)
    compared_until = models.DateTimeField(null=True, blank=True)
    closed_at = models.DateTimeField(null=True, blank=True)
    # The period that the last restores have lost. Older unshipped orders may have shipped in it, so
    # they are held until a user has checked them, which clears `lost_since`.
    lost_since = models.DateTimeField(null=True, blank=True, editable=False)
    lost_until = models.DateTimeField(null=True, blank=True, editable=False)
    created_at = models.DateTimeField(db_default=Now())

    # Handler name → the `ProviderCredential` to use without a query; see its `pin_to`.
    pinned_credentials: Mapping[str, Any] = MappingProxyType({})

    class Meta:
        permissions = [
            ("export_lists", "Can export lists as CSV"),
            ("redeliver_events", "Can redeliver events"),
            ("set_refund_limit", "Can set the support refund limit"),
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

    def is_restoring(self, handler: str | None = None) -> bool:
        """Whether a restore may have lost payments that are still unknown, by default anywhere.

        This makes a query only for a `handler`, and only while some provider is unread.
        """
        if self.restored_since or not self.closed_at or handler is None:
            return bool(self.restored_since or self.closed_at)
        return self.unread_periods.filter(handler=handler).exists()

    def excludes(self, livemode: bool | None) -> bool:
        """Whether money of this mode stays out of its totals, stock, mandates and store."""
        return livemode is False and self.is_live

    @property
    def chosen_time_zone(self) -> str:
        """Empty if UTC is only the default. Earlier releases did not record the choice."""
        return self.time_zone if self.has_chosen_time_zone or self.time_zone != "UTC" else ""

    @property
    def ships_without_option(self) -> bool:
        """Whether a catalogue without options ships for free. A live one must have chosen that."""
        is_chosen = "shipping" in self.skipped_steps.split()
        return not self.had_shipping_option and (is_chosen or not self.is_live)

    @property
    def has_stopped_delivering(self) -> bool:
        """Whether the catalogue has products that it cannot sell without a shipping option."""
        if self.store_id or self.ships_without_option or self.shipping_options.exists():
            return False
        return self.products.filter(is_active=True, requires_shipping=True).exists()

    @property
    def requires_tax_rate(self) -> bool:
        """False once the merchant has answered that it charges no tax."""
        return "tax" not in self.skipped_steps.split()

    @requires_tax_rate.setter
    def requires_tax_rate(self, is_required: bool) -> None:
        others = set(self.skipped_steps.split()) - {"tax"}
        self.skipped_steps = " ".join(sorted(others if is_required else {*others, "tax"}))

    @property
    def sells_without_rates(self) -> bool:
        """Whether a catalogue without tax rates sells untaxed. A live one must have chosen that."""
        return not (self.is_live and self.requires_tax_rate)

    @property
    def awaits_tax_rate(self) -> bool:
        """Whether the catalogue has products that it cannot sell without any tax rate."""
        if self.store_id or self.sells_without_rates or self.tax_rates.exists():
            return False
        return self.products.filter(is_active=True, taxable=True).exists()

    @property
    def auto_confirms(self) -> bool:
        """Whether an order is confirmed as soon as its payment is captured."""
        return self.confirm == self.Confirm.AUTOMATIC


def merchant_foreign_key(
    related_name: str, *, on_delete: Callable[..., None] = models.PROTECT
) -> models.ForeignKey[Merchant, Merchant]:
    """Return a foreign key without Django's index. Each model declares the indexes it needs."""
    return models.ForeignKey(
        Merchant, on_delete=on_delete, related_name=related_name, db_index=False
    )


class ApiKey(models.Model):
    """An API key, stored only as a hash. Keys with the same role and name are one actor.

    The secret part has 256 random bits, so a plain SHA-256 is enough. The prefix identifies the key
    to users and is safe to show and log.
    """

    class Role(models.TextChoices):
        """The key's permission level."""

        AGENT = "agent"
        MERCHANT = "merchant"
        OPERATOR = "operator"
        STORE = "store"  # a store's plugin, which can only refund that store's orders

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
    # The actor who was shown the secret; empty if that was not recorded.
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
                condition=Q(role__in=["agent", "merchant", "operator", "store"]),
                name="api_key_role_is_known",
            ),
        ]

    def __str__(self) -> str:
        return self.prefix

    @property
    def actor(self) -> str:
        """The key's actor, such as `agent:NAME`."""
        return f"{self.role}:{self.name}"

    @classmethod
    def agent_names(cls, merchant_id: str) -> list[str]:
        """Return the sorted names of the merchant's agent keys that are not revoked."""
        keys = cls.objects.filter(merchant=merchant_id, role=cls.Role.AGENT, revoked_at=None)
        return sorted(set(keys.values_list("name", flat=True)))


def new_api_key(role: str, form_token: str = "", *, secret_key: str = "") -> tuple[str, str, str]:
    """Generate an API key as (full key, prefix, hash). The full key is shown once.

    `form_token` is a secret random seed, and the same seed always gives the same key. A form that
    is submitted twice therefore creates one key, and both responses can show it without storing it.
    Pass a previous `SECRET_KEY` as `secret_key` for a form that is resubmitted after a rotation.
    """
    signing_key = (secret_key or settings.SECRET_KEY).encode()
    seed = form_token.encode() or secrets.token_bytes(32)
    name, secret = (
        hmac.digest(signing_key, b"api-key:%s:%s" % (part, seed), "sha256")
        for part in (b"name", b"secret")
    )
    prefix = f"svx_{role}_{name.hex()[:8]}"
    full_key = f"{prefix}_{urlsafe_b64encode(secret).decode().rstrip('=')}"
    return full_key, prefix, hash_api_key(full_key)


def hash_api_key(full_key: str) -> str:
    """Return the digest that is stored instead of the key."""
    return sha256(full_key.encode()).hexdigest()


def hash_store_key(full_key: str) -> str:
    """Use another algorithm, so that no other endpoint finds the key, even after a rollback."""
    return sha3_256(full_key.encode()).hexdigest()


class Member(models.Model):
    """A user with access to one merchant's order pages."""

    class Role(models.TextChoices):
        """Viewers only read, shippers also fulfil orders, and managers can change everything."""

        VIEWER = "viewer"
        SHIPPER = "shipper"
        MANAGER = "manager"

    id = models.BigAutoField(primary_key=True)
    user = models.OneToOneField(
        settings.AUTH_USER_MODEL, on_delete=models.CASCADE, related_name="membership"
    )
    merchant = models.ForeignKey(Merchant, on_delete=models.PROTECT, related_name="members")
    role = models.CharField(max_length=10, choices=Role)

    class Meta:
        permissions = [("end_access", "Can revoke merchant users' access")]
        constraints = [
            models.CheckConstraint(
                condition=Q(role__in=["viewer", "shipper", "manager"]), name="member_role_is_known"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.user} at {self.merchant_id}"
