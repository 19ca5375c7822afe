"""Agent platforms, and the settings, hosts and keys that merchants publish to them."""

from __future__ import annotations

from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.merchants import merchant_foreign_key

MAX_PROFILE_URL_LENGTH = 500


class AgentSettings(models.Model):
    """A merchant's public settings. Anyone can read them, so they never hold a secret."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("+", on_delete=models.CASCADE)
    # Kind of legal page → URL.
    links = models.JSONField(default=dict)
    # Handler name → setting name → value.
    payment = models.JSONField(default=dict)
    # Whether the MCP server takes requests without credentials.
    accepts_guests = models.BooleanField(default=False, db_default=False)
    # Whether the MCP server has the tool `complete_checkout`.
    offers_completion = models.BooleanField(default=True, db_default=True)
    # Topic → the merchant's plain text, from which assistants answer buyers' questions.
    texts = models.JSONField(default=dict, db_default={})
    logo_url = models.CharField(max_length=2000, blank=True, default="", db_default="")
    # The colour of buttons, as `#rrggbb`.
    colour = models.CharField(max_length=7, blank=True, default="", db_default="")
    # The handler that takes cards on the buyer's page, if several can.
    card_handler = models.CharField(max_length=64, blank=True, default="", db_default="")
    # Whether buyers get the EU's notices and withdrawal function. Null decides for each purchase.
    sells_to_eu = models.BooleanField(null=True)
    # The token with which ChatGPT's directory verifies the merchant's hosts.
    openai_challenge = models.CharField(max_length=500, blank=True, default="", db_default="")

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant"], name="one_agent_settings_per_merchant"),
        ]

    def __str__(self) -> str:
        return self.merchant_id

    @classmethod
    def of(cls, merchant_id: str) -> AgentSettings:
        """Return the merchant's row, or an empty unsaved one."""
        return cls.objects.filter(merchant=merchant_id).first() or cls(merchant_id=merchant_id)


class MerchantHost(models.Model):
    """A hostname at which requests without an API key reach one merchant."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("hosts", on_delete=models.CASCADE)
    # Lower-case ASCII, without a port.
    host = models.CharField(max_length=253)
    # The result of the last check. Null before the first, or if the host did not respond.
    serves_profile = models.BooleanField(null=True)

    class Meta:
        constraints = [models.UniqueConstraint(fields=["host"], name="one_merchant_per_host")]
        indexes = [models.Index(fields=["merchant"], name="hosts_by_merchant")]

    def __str__(self) -> str:
        return self.host


class Platform(models.Model):
    """A merchant's rules for the agent with this name. An agent without a row needs its API key."""

    class Authentication(models.TextChoices):
        """The minimum credentials for a request. Each choice also accepts those above it."""

        API_KEY = "api_key", "API key"
        SIGNATURE = "signature", "API key or signature"
        NONE = "none", "No credentials"

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("platforms", on_delete=models.CASCADE)
    # The name of its agent API keys and mandates.
    name = models.CharField(max_length=100)
    profile_url = models.CharField(max_length=MAX_PROFILE_URL_LENGTH, blank=True, default="")
    authentication = models.CharField(
        max_length=10, choices=Authentication, default=Authentication.API_KEY
    )
    is_enabled = models.BooleanField(default=True)
    created_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant", "name"], name="one_platform_per_name"),
            models.UniqueConstraint(
                fields=["merchant", "profile_url"],
                condition=~Q(profile_url=""),
                name="one_platform_per_profile_url",
            ),
            models.CheckConstraint(
                condition=Q(authentication="api_key")
                | Q(authentication__in=["signature", "none"]) & ~Q(profile_url=""),
                name="platforms_without_api_key_have_a_profile_url",
            ),
        ]

    def __str__(self) -> str:
        return self.name

    @property
    def actor(self) -> str:
        return f"agent:{self.name}"

    @property
    def accepts_signature(self) -> bool:
        """Whether a signature by a key in the profile can replace the API key."""
        return self.authentication != self.Authentication.API_KEY

    @property
    def accepts_anonymous(self) -> bool:
        """Whether naming the profile URL is enough."""
        return self.authentication == self.Authentication.NONE


class PlatformProfile(models.Model):
    """A copy of the document at a platform's profile URL, for one merchant."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("+", on_delete=models.CASCADE)
    url = models.CharField(max_length=MAX_PROFILE_URL_LENGTH)
    document = models.JSONField()
    stored_at = models.DateTimeField()
    # When to fetch it again. Null for a profile that an operator entered, which is never fetched.
    expires_at = models.DateTimeField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "url"], name="one_profile_per_merchant_and_url"
            ),
        ]

    def __str__(self) -> str:
        return self.url


class SigningKey(models.Model):
    """An ES256 key with which Sarvex signs for a merchant."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("signing_keys", on_delete=models.CASCADE)
    public_jwk = models.JSONField()
    private_key_sealed = models.TextField()
    # Both are set when a newer key replaces this one.
    signs_until = models.DateTimeField(null=True)
    published_until = models.DateTimeField(null=True)
    created_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant"],
                condition=Q(signs_until=None),
                name="one_newest_signing_key_per_merchant",
            ),
        ]
        indexes = [models.Index(fields=["merchant"], name="signing_keys_by_merchant")]

    def __str__(self) -> str:
        return self.kid

    @property
    def kid(self) -> str:
        return str(self.public_jwk["kid"])
