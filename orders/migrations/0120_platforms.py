"""Add agent settings, hosts, platforms, their profiles and signing keys."""

from __future__ import annotations

import django.db.models.deletion
import django.db.models.functions.datetime
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0119_client_public_keys"),
    ]

    operations = [
        migrations.CreateModel(
            name="AgentSettings",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("links", models.JSONField(default=dict)),
                ("payment", models.JSONField(default=dict)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant",), name="one_agent_settings_per_merchant"
                    )
                ],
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
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="hosts",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "indexes": [models.Index(fields=["merchant"], name="hosts_by_merchant")],
                "constraints": [
                    models.UniqueConstraint(fields=("host",), name="one_merchant_per_host")
                ],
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
                (
                    "created_at",
                    models.DateTimeField(db_default=django.db.models.functions.datetime.Now()),
                ),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="platforms",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "name"), name="one_platform_per_name"
                    ),
                    models.UniqueConstraint(
                        condition=models.Q(("profile_url", ""), _negated=True),
                        fields=("merchant", "profile_url"),
                        name="one_platform_per_profile_url",
                    ),
                    models.CheckConstraint(
                        condition=models.Q(
                            ("authentication", "api_key"),
                            models.Q(
                                ("authentication__in", ["signature", "none"]),
                                models.Q(("profile_url", ""), _negated=True),
                            ),
                            _connector="OR",
                        ),
                        name="platforms_without_api_key_have_a_profile_url",
                    ),
                ],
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
                        db_index=False,
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "url"), name="one_profile_per_merchant_and_url"
                    )
                ],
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
                (
                    "created_at",
                    models.DateTimeField(db_default=django.db.models.functions.datetime.Now()),
                ),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="signing_keys",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "indexes": [models.Index(fields=["merchant"], name="signing_keys_by_merchant")],
                "constraints": [
                    models.UniqueConstraint(
                        condition=models.Q(("signs_until", None)),
                        fields=("merchant",),
                        name="one_newest_signing_key_per_merchant",
                    )
                ],
            },
        ),
    ]
