"""Buyers, their assistants and OAuth."""

from django.conf import settings
from django.db import migrations, models
from django.db.models import Q
from django.db.models.functions import Now
from oauth2_provider.generators import generate_client_id, generate_client_secret
from oauth2_provider.models import ResourceJSONField, TokenChecksumField

from audit.migrations._operations import auto_id
from orders.models.buyer_accounts import new_buyer_id, new_connection_id, new_session_key

MODELS = [
    migrations.CreateModel(
        name="Buyer",
        fields=[
            (
                "id",
                models.CharField(
                    default=new_buyer_id, max_length=40, primary_key=True, serialize=False
                ),
            ),
            ("email", models.CharField(max_length=254)),
            ("session_key", models.CharField(default=new_session_key, max_length=32)),
            ("created_at", models.DateTimeField(db_default=Now())),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.PROTECT,
                    related_name="buyers",
                    to="orders.merchant",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=~Q(email=""), fields=("merchant", "email"), name="one_buyer_per_email"
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="SignInCode",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("email", models.CharField(max_length=254)),
            ("digest", models.CharField(max_length=64)),
            ("browser", models.CharField(db_default="", max_length=64)),
            ("client", models.CharField(db_default="", max_length=64)),
            ("guesses", models.PositiveSmallIntegerField(default=0)),
            ("created_at", models.DateTimeField()),
            ("used_at", models.DateTimeField(null=True)),
            (
                "merchant",
                models.ForeignKey(
                    db_index=False, on_delete=models.CASCADE, related_name="+", to="orders.merchant"
                ),
            ),
        ],
        options={
            "indexes": [
                models.Index(fields=["email", "created_at"], name="sign_in_codes_by_email"),
                models.Index(fields=["merchant", "created_at"], name="sign_in_codes_by_merchant"),
            ]
        },
    ),
    migrations.CreateModel(
        name="Connection",
        fields=[
            (
                "id",
                models.CharField(
                    default=new_connection_id, max_length=40, primary_key=True, serialize=False
                ),
            ),
            ("client_id", models.CharField(max_length=500)),
            ("client_name", models.CharField(max_length=100)),
            ("client_host", models.CharField(max_length=253)),
            ("created_at", models.DateTimeField(db_default=Now())),
            ("revoked_at", models.DateTimeField(null=True)),
            (
                "buyer",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="connections", to="orders.buyer"
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=Q(revoked_at=None),
                    fields=("buyer", "client_id"),
                    name="one_live_connection_per_client",
                )
            ]
        },
    ),
    migrations.CreateModel(
        name="Consent",
        fields=[
            ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
            ("currency", models.CharField(max_length=3)),
            ("max_per_month", models.BigIntegerField()),
            ("wording", models.TextField()),
            ("ip_address", models.CharField(blank=True, default="", max_length=45)),
            ("user_agent", models.CharField(blank=True, default="", max_length=500)),
            ("handler", models.CharField(max_length=40)),
            ("livemode", models.BooleanField(null=True)),
            ("customer", models.CharField(blank=True, default="", max_length=255)),
            ("token", models.CharField(blank=True, default="", max_length=255)),
            ("payment_method", models.JSONField(default=dict)),
            ("given_at", models.DateTimeField()),
            ("ended_at", models.DateTimeField(null=True)),
            ("removed_at", models.DateTimeField(null=True)),
            ("next_sync_at", models.DateTimeField(null=True)),
            (
                "checkout",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="consents", to="orders.checkoutsession"
                ),
            ),
            (
                "connection",
                models.ForeignKey(
                    on_delete=models.PROTECT, related_name="consents", to="orders.connection"
                ),
            ),
            (
                "mandate",
                models.ForeignKey(
                    null=True,
                    on_delete=models.PROTECT,
                    related_name="consents",
                    to="orders.mandate",
                ),
            ),
        ],
        options={
            "constraints": [
                models.UniqueConstraint(
                    condition=Q(ended_at=None, mandate__isnull=False),
                    fields=("connection", "currency"),
                    name="one_active_consent_per_currency",
                )
            ],
            "indexes": [
                models.Index(
                    condition=Q(next_sync_at__isnull=False),
                    fields=["next_sync_at"],
                    name="consents_to_sync",
                ),
                models.Index(fields=["customer"], name="consents_by_customer"),
            ],
        },
    ),
    migrations.CreateModel(
        name="OAuthClient",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            (
                "client_id",
                models.CharField(
                    db_index=True,
                    default=generate_client_id,
                    max_length=255,
                    unique=True,
                    verbose_name="client ID",
                ),
            ),
            (
                "redirect_uris",
                models.TextField(
                    blank=True,
                    help_text="Allowed URIs list, space separated",
                    verbose_name="redirect URIs",
                ),
            ),
            (
                "post_logout_redirect_uris",
                models.TextField(
                    blank=True,
                    default="",
                    help_text="Allowed Post Logout URIs list, space separated",
                    verbose_name="post logout redirect URIs",
                ),
            ),
            (
                "client_type",
                models.CharField(
                    choices=[("confidential", "Confidential"), ("public", "Public")],
                    max_length=32,
                    verbose_name="client type",
                ),
            ),
            (
                "authorization_grant_type",
                models.CharField(
                    choices=[
                        ("authorization-code", "Authorization code"),
                        ("urn:ietf:params:oauth:grant-type:device_code", "Device Code"),
                        ("implicit", "Implicit"),
                        ("password", "Resource owner password-based"),
                        ("client-credentials", "Client credentials"),
                        ("openid-hybrid", "OpenID connect hybrid"),
                    ],
                    max_length=44,
                    verbose_name="authorization grant type",
                ),
            ),
            (
                "hash_client_secret",
                models.BooleanField(default=True, verbose_name="hash client secret"),
            ),
            ("name", models.CharField(blank=True, max_length=255, verbose_name="name")),
            (
                "skip_authorization",
                models.BooleanField(default=False, verbose_name="skip authorization"),
            ),
            ("created", models.DateTimeField(auto_now_add=True, verbose_name="created")),
            ("updated", models.DateTimeField(auto_now=True, verbose_name="updated")),
            (
                "algorithm",
                models.CharField(
                    blank=True,
                    choices=[
                        ("", "No OIDC support"),
                        ("RS256", "RSA with SHA-2 256"),
                        ("HS256", "HMAC with SHA-2 256"),
                    ],
                    default="",
                    max_length=5,
                    verbose_name="algorithm",
                ),
            ),
            (
                "allowed_origins",
                models.TextField(
                    blank=True,
                    default="",
                    help_text="Allowed origins list to enable CORS, space separated",
                    verbose_name="allowed origins",
                ),
            ),
            (
                "registration_source",
                models.CharField(
                    choices=[
                        ("manual", "Manual"),
                        ("dcr", "Dynamic Client Registration"),
                        ("cimd", "Client ID Metadata Document"),
                    ],
                    default="manual",
                    help_text=(
                        "How this application was registered (manual, DCR per RFC 7591, or CIMD)"
                    ),
                    max_length=32,
                    verbose_name="registration source",
                ),
            ),
            (
                "cimd_expires_at",
                models.DateTimeField(
                    blank=True,
                    default=None,
                    help_text="When the cached Client ID Metadata Document should be re-fetched",
                    null=True,
                    verbose_name="CIMD expires at",
                ),
            ),
            ("client_secret", models.CharField(default=generate_client_secret, max_length=255)),
            (
                "user",
                models.ForeignKey(
                    blank=True,
                    db_index=False,
                    null=True,
                    on_delete=models.CASCADE,
                    related_name="+",
                    to="orders.connection",
                ),
            ),
        ],
        options={"abstract": False},
    ),
    migrations.CreateModel(
        name="OAuthCode",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("code", models.CharField(max_length=255, unique=True, verbose_name="code")),
            ("expires", models.DateTimeField(verbose_name="expires")),
            ("redirect_uri", models.TextField(verbose_name="redirect URI")),
            ("scope", models.TextField(blank=True, verbose_name="scope")),
            ("created", models.DateTimeField(auto_now_add=True, verbose_name="created")),
            ("updated", models.DateTimeField(auto_now=True, verbose_name="updated")),
            (
                "code_challenge",
                models.CharField(
                    blank=True, default="", max_length=128, verbose_name="code challenge"
                ),
            ),
            (
                "code_challenge_method",
                models.CharField(
                    blank=True,
                    choices=[("plain", "plain"), ("S256", "S256")],
                    default="",
                    max_length=10,
                    verbose_name="code challenge method",
                ),
            ),
            (
                "nonce",
                models.CharField(blank=True, default="", max_length=255, verbose_name="nonce"),
            ),
            ("claims", models.TextField(blank=True, verbose_name="claims")),
            ("resource", ResourceJSONField(blank=True, default=list, verbose_name="resource")),
            (
                "application",
                models.ForeignKey(
                    on_delete=models.CASCADE,
                    to=settings.OAUTH2_PROVIDER_APPLICATION_MODEL,
                    verbose_name="application",
                ),
            ),
            (
                "user",
                models.ForeignKey(
                    db_index=False,
                    on_delete=models.CASCADE,
                    related_name="+",
                    to="orders.connection",
                ),
            ),
        ],
        options={"abstract": False},
    ),
    migrations.CreateModel(
        name="OAuthAccessToken",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("token", models.TextField(verbose_name="token")),
            (
                "token_checksum",
                TokenChecksumField(
                    db_index=True, max_length=64, unique=True, verbose_name="token checksum"
                ),
            ),
            ("expires", models.DateTimeField(verbose_name="expires")),
            ("scope", models.TextField(blank=True, verbose_name="scope")),
            ("resource", ResourceJSONField(blank=True, default=list, verbose_name="resource")),
            ("created", models.DateTimeField(auto_now_add=True, verbose_name="created")),
            ("updated", models.DateTimeField(auto_now=True, verbose_name="updated")),
            (
                "user",
                models.ForeignKey(
                    null=True, on_delete=models.CASCADE, related_name="+", to="orders.connection"
                ),
            ),
            (
                "application",
                models.ForeignKey(
                    blank=True,
                    null=True,
                    on_delete=models.CASCADE,
                    to=settings.OAUTH2_PROVIDER_APPLICATION_MODEL,
                    verbose_name="application",
                ),
            ),
            (
                "source_refresh_token",
                models.OneToOneField(
                    blank=True,
                    null=True,
                    on_delete=models.SET_NULL,
                    related_name="refreshed_access_token",
                    to=settings.OAUTH2_PROVIDER_REFRESH_TOKEN_MODEL,
                    verbose_name="source refresh token",
                ),
            ),
            (
                "id_token",
                models.OneToOneField(
                    blank=True,
                    null=True,
                    on_delete=models.CASCADE,
                    related_name="access_token",
                    to=settings.OAUTH2_PROVIDER_ID_TOKEN_MODEL,
                    verbose_name="ID token",
                ),
            ),
        ],
        options={"abstract": False},
    ),
    migrations.CreateModel(
        name="OAuthRefreshToken",
        fields=[
            ("id", models.BigAutoField(primary_key=True, serialize=False)),
            ("token", models.TextField(verbose_name="token")),
            (
                "token_family",
                models.UUIDField(
                    blank=True, editable=False, null=True, verbose_name="token family"
                ),
            ),
            ("resource", ResourceJSONField(blank=True, default=list, verbose_name="resource")),
            ("created", models.DateTimeField(auto_now_add=True, verbose_name="created")),
            ("updated", models.DateTimeField(auto_now=True, verbose_name="updated")),
            ("revoked", models.DateTimeField(null=True, verbose_name="revoked")),
            ("token_checksum", TokenChecksumField(max_length=64, unique=True)),
            (
                "access_token",
                models.OneToOneField(
                    blank=True,
                    null=True,
                    on_delete=models.SET_NULL,
                    related_name="refresh_token",
                    to=settings.OAUTH2_PROVIDER_ACCESS_TOKEN_MODEL,
                    verbose_name="access token",
                ),
            ),
            (
                "application",
                models.ForeignKey(
                    on_delete=models.CASCADE,
                    to=settings.OAUTH2_PROVIDER_APPLICATION_MODEL,
                    verbose_name="application",
                ),
            ),
            (
                "user",
                models.ForeignKey(
                    on_delete=models.CASCADE, related_name="+", to="orders.connection"
                ),
            ),
        ],
        options={
            "indexes": [models.Index(fields=["token_family"], name="refresh_tokens_by_family")]
        },
    ),
    migrations.CreateModel(name="OAuthUnused", fields=[("id", auto_id())]),
]
