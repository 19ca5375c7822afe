"""Merchants, their users and their credentials."""

from django.conf import settings
from django.core.validators import RegexValidator
from django.db import migrations, models
from django.db.models import F, Q
from django.db.models.functions import Lower, Now

from orders.base.emails import validate_email
from orders.models.merchants import validate_time_zone

MODELS = [
    migrations.CreateModel(
        name="Merchant",
        fields=[
            (
                "id",
                models.CharField(
                    max_length=63,
                    primary_key=True,
                    serialize=False,
                    validators=[
                        RegexValidator(
                            "^[a-z0-9][a-z0-9_-]{0,62}$",
                            "Use up to 63 of a-z, 0-9, - and _, letter or digit first.",
                        )
                    ],
                ),
            ),
            ("name", models.CharField(max_length=200)),
            ("currency", models.CharField(max_length=3)),
            (
                "confirm",
                models.CharField(
                    choices=[("automatic", "Automatic"), ("manual", "Manual")],
                    default="automatic",
                    max_length=10,
                ),
            ),
            (
                "idempotency",
                models.CharField(
                    choices=[("required", "Required"), ("optional", "Optional")],
                    default="required",
                    max_length=10,
                ),
            ),
            ("stripe_secret_key_sealed", models.TextField(blank=True, default="")),
            ("stripe_webhook_secret_sealed", models.TextField(blank=True, default="")),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "time_zone",
                models.CharField(default="UTC", max_length=64, validators=[validate_time_zone]),
            ),
            ("support_refund_limit", models.BigIntegerField(db_default=0, default=0)),
            (
                "order_payments",
                models.CharField(
                    choices=[("one", "One"), ("many", "Many")],
                    db_default="many",
                    default="one",
                    max_length=10,
                ),
            ),
            ("restored_since", models.DateTimeField(blank=True, null=True)),
            ("compared_until", models.DateTimeField(blank=True, null=True)),
            ("closed_at", models.DateTimeField(blank=True, null=True)),
            ("support_refund_limits", models.JSONField(blank=True, db_default={}, default=dict)),
            ("requires_confirmation", models.BooleanField(db_default=False, default=False)),
            (
                "store",
                models.ForeignKey(
                    db_index=False,
                    editable=False,
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="+",
                    to="orders.store",
                ),
            ),
            ("sends_receipts", models.BooleanField(db_default=False, default=True)),
            (
                "support_email",
                models.CharField(
                    blank=True,
                    db_default="",
                    default="",
                    max_length=254,
                    validators=[validate_email],
                ),
            ),
            ("is_live", models.BooleanField(db_default=False, default=False, editable=False)),
            ("enforced_agents", models.JSONField(blank=True, editable=False, null=True)),
            ("accepts_buyers", models.BooleanField(db_default=False, default=True)),
            ("notifies_new_orders", models.BooleanField(db_default=False, default=False)),
            (
                "seller_address",
                models.CharField(blank=True, db_default="", default="", max_length=500),
            ),
            ("sends_updates", models.BooleanField(db_default=False, default=True)),
            ("tax_number", models.CharField(blank=True, db_default="", default="", max_length=100)),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(id__regex="^[a-z0-9][a-z0-9_-]{0,62}$"),
                    name="merchant_ids_are_plain",
                ),
                models.CheckConstraint(
                    condition=Q(confirm__in=["automatic", "manual"]),
                    name="merchant_confirm_is_known",
                ),
                models.CheckConstraint(
                    condition=Q(idempotency__in=["required", "optional"]),
                    name="merchant_idempotency_is_known",
                ),
                models.CheckConstraint(
                    condition=Q(order_payments__in=["one", "many"]),
                    name="merchant_order_payments_are_known",
                ),
                models.CheckConstraint(
                    condition=Q(
                        support_refund_limits__regex='^\\{("[a-z]{3}": [0-9]{1,15}(, )?)*\\}$'
                    ),
                    name="support_refund_limits_are_amounts",
                ),
            ],
            "permissions": [
                ("export_lists", "Can take lists away as CSV"),
                ("redeliver_events", "Can have events delivered again"),
                ("set_refund_limit", "Can set what support may refund alone"),
                ("set_provider", "Can set payment provider credentials"),
            ],
        },
    ),
    migrations.CreateModel(
        name="ApiKey",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            (
                "role",
                models.CharField(
                    choices=[
                        ("agent", "Agent"),
                        ("merchant", "Merchant"),
                        ("operator", "Operator"),
                    ],
                    max_length=10,
                ),
            ),
            ("name", models.CharField(max_length=100)),
            ("prefix", models.CharField(max_length=40)),
            ("hash", models.CharField(max_length=64)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("last_used_at", models.DateTimeField(null=True)),
            ("revoked_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="api_keys", to="orders.merchant"
                ),
            ),
            ("created_by", models.CharField(blank=True, db_default="", default="", max_length=255)),
            ("requires_mandate", models.BooleanField(db_default=False, default=False)),
            ("requires_signature", models.BooleanField(db_default=False, default=False)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("prefix",), name="one_api_key_per_prefix"),
                models.UniqueConstraint(fields=("hash",), name="one_api_key_per_secret"),
                models.CheckConstraint(
                    condition=Q(role__in=["agent", "merchant", "operator"]),
                    name="api_key_role_is_known",
                ),
            ],
            "verbose_name": "API key",
        },
    ),
    migrations.CreateModel(
        name="Member",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            (
                "role",
                models.CharField(
                    choices=[("viewer", "Viewer"), ("shipper", "Shipper"), ("manager", "Manager")],
                    max_length=10,
                ),
            ),
            (
                "user",
                models.OneToOneField(
                    on_delete=models.CASCADE, related_name="membership", to=settings.AUTH_USER_MODEL
                ),
            ),
            (
                "merchant",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="members", to="orders.merchant"
                ),
            ),
        ],
        options={
            "constraints": [
                models.CheckConstraint(
                    condition=Q(role__in=["viewer", "shipper", "manager"]),
                    name="member_role_is_known",
                )
            ],
            "permissions": [("end_access", "Can end what people of merchants may do")],
        },
    ),
    migrations.CreateModel(
        name="Invitation",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("email", models.CharField(max_length=254)),
            (
                "role",
                models.CharField(
                    choices=[("viewer", "Viewer"), ("shipper", "Shipper"), ("manager", "Manager")],
                    max_length=10,
                ),
            ),
            (
                "status",
                models.CharField(
                    choices=[
                        ("pending", "Pending"),
                        ("accepted", "Accepted"),
                        ("revoked", "Revoked"),
                        ("replaced", "Replaced"),
                    ],
                    default="pending",
                    max_length=10,
                ),
            ),
            ("token_hash", models.CharField(max_length=64)),
            ("invited_by", models.CharField(max_length=255)),
            ("mail_id", models.CharField(blank=True, default="", max_length=40)),
            ("created_at", models.DateTimeField()),
            ("expires_at", models.DateTimeField()),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="invitations",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(fields=("token_hash",), name="one_invitation_per_token"),
                models.UniqueConstraint(
                    F("merchant"),
                    Lower("email"),
                    condition=Q(status="pending"),
                    name="one_pending_invitation_per_email",
                ),
                models.CheckConstraint(
                    condition=Q(role__in=["viewer", "shipper", "manager"]),
                    name="invitation_role_is_known",
                ),
            ],
            "indexes": [
                models.Index(fields=["merchant", "created_at"], name="invitations_by_merchant")
            ],
        },
    ),
    migrations.CreateModel(
        name="PasswordResetRequest",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("email_hash", models.CharField(max_length=64)),
            ("ip_address", models.CharField(blank=True, max_length=45)),
            ("created_at", models.DateTimeField()),
        ],
    ),
    migrations.CreateModel(
        name="SavedView",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("owner", models.CharField(max_length=255)),
            ("name", models.CharField(max_length=60)),
            ("query", models.CharField(blank=True, max_length=2000)),
            ("created_at", models.DateTimeField(db_default=Now())),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("owner", "name"), name="one_view_per_owner_and_name"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="ProviderCredential",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("sealed", models.JSONField(default=dict)),
            ("updated_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.CASCADE,
                    related_name="provider_credentials",
                    to="orders.merchant",
                ),
            ),
            ("is_disabled", models.BooleanField(db_default=False, default=False)),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    fields=("merchant", "handler"), name="one_credential_per_merchant_and_handler"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="ProviderAccount",
        fields=[
            ("credentials", models.CharField(max_length=64, primary_key=True, serialize=False)),
            ("handler", models.CharField(max_length=40)),
            ("account", models.CharField(max_length=255)),
            ("read_at", models.DateTimeField(db_default=Now())),
        ],
    ),
]
