"""Agent platforms and their keys."""

from django.db import migrations, models
from django.db.models import Q
from django.db.models.functions import Now

MODELS = [
    migrations.CreateModel(
        name="AgentSettings",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("links", models.JSONField(default=dict)),
            ("payment", models.JSONField(default=dict)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False, on_delete=models.CASCADE, related_name="+", to="orders.merchant"
                ),
            ),
            ("accepts_guests", models.BooleanField(db_default=False, default=False)),
            ("offers_completion", models.BooleanField(db_default=True, default=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant",), name="one_agent_settings_per_merchant"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="MerchantHost",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("host", models.CharField(max_length=253)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.CASCADE,
                    related_name="hosts",
                    to="orders.merchant",
                ),
            ),
            ("serves_profile", models.BooleanField(null=True)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("host",), name="one_merchant_per_host")
            ],
            "indexes": [models.Index(fields=["merchant"], name="hosts_by_merchant")],
        },
    ),
    migrations.CreateModel(
        name="Platform",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("name", models.CharField(max_length=100)),
            ("profile_url", models.CharField(blank=True, default="", max_length=500)),
            (
                "authentication",
                models.CharField(
                    choices=[
                        ("api_key", "API key"),
                        ("signature", "API key or signature"),
                        ("none", "No credentials"),
                    ],
                    default="api_key",
                    max_length=10,
                ),
            ),
            ("is_enabled", models.BooleanField(default=True)),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.CASCADE,
                    related_name="platforms",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("merchant", "name"), name="one_platform_per_name"),
                models.UniqueConstraint(
                    condition=~Q(profile_url=""),
                    fields=("merchant", "profile_url"),
                    name="one_platform_per_profile_url",
                ),
                models.CheckConstraint(
                    condition=Q(authentication="api_key")
                    | Q(authentication__in=["signature", "none"]) & ~Q(profile_url=""),
                    name="platforms_without_api_key_have_a_profile_url",
                ),
            ]
        },
    ),
    migrations.CreateModel(
        name="PlatformProfile",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("url", models.CharField(max_length=500)),
            ("document", models.JSONField()),
            ("stored_at", models.DateTimeField()),
            ("expires_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False, on_delete=models.CASCADE, related_name="+", to="orders.merchant"
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "url"), name="one_profile_per_merchant_and_url"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="SigningKey",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("public_jwk", models.JSONField()),
            ("private_key_sealed", models.TextField()),
            ("signs_until", models.DateTimeField(null=True)),
            ("published_until", models.DateTimeField(null=True)),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.CASCADE,
                    related_name="signing_keys",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=Q(signs_until=None),
                    fields=("merchant",),
                    name="one_newest_signing_key_per_merchant",
                )
            ],
            "indexes": [models.Index(fields=["merchant"], name="signing_keys_by_merchant")],
        },
    ),
    migrations.CreateModel(
        name="ClientPublicKey",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("role", models.CharField(max_length=10)),
            ("name", models.CharField(max_length=100)),
            ("key_id", models.CharField(max_length=100)),
            ("jwk", models.JSONField()),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("revoked_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False, on_delete=models.PROTECT, related_name="+", to="orders.merchant"
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=Q(revoked_at=None),
                    fields=("merchant", "role", "name", "key_id"),
                    name="one_active_public_key_per_key_id",
                )
            ]
        },
    ),
]
