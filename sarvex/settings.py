"""All of Sarvex's settings, read from the environment and `.env`.

An invalid or conflicting value stops startup with an error that names its variable. Durations are
whole or decimal seconds, or have a unit: `500ms`, `10m`, `24h`, `90d`.
"""

from __future__ import annotations

import logging
import re
from datetime import timedelta
from pathlib import Path
from typing import Any

from celery.schedules import crontab
from django.core.exceptions import ImproperlyConfigured

from sarvex import __version__
from sarvex.config.database import database_settings
from sarvex.config.integrity import integrity_hashes
from sarvex.config.keys import read_keys
from sarvex.config.readers import env, env_bool, env_int, home_folder, hosts, invalid, seconds, url
from sarvex.config.redis_url import broker_tls, broker_url, client_url
from sarvex.config.variables import variables
from sarvex.home import metrics_folder, read_env, sandbox_url
from sarvex.installation import IMPORT_ROOT, RESOURCES
from sarvex.metrics.files import store_metrics_in

BASE_DIR = IMPORT_ROOT
RELEASE = __version__

variables.load_file()


# --- Paths and hosts ------------------------------------------------------------------------------

SARVEX_HOME = home_folder()
SARVEX_REVOCATION_DIR = Path(env.str("SARVEX_REVOCATION_DIR", default="").strip() or SARVEX_HOME)
if not SARVEX_REVOCATION_DIR.is_absolute():
    raise invalid("SARVEX_REVOCATION_DIR", "must be an absolute path")
# The documentation that the back office serves.
DOCS_DIR = RESOURCES / "docs"
# The URLs default to the embedded servers that `make run` recorded in SARVEX_HOME. Without those
# they point to port 1, which refuses connections immediately, so settings load without servers.
_embedded = {
    "DATABASE_URL": "postgresql://sarvex@127.0.0.1:1/sarvex",
    "REDIS_URL": "redis://127.0.0.1:1/0",
} | read_env(SARVEX_HOME / "env")
PORT = env_int("PORT", 8000)
ROOT_URLCONF = "sarvex.urls"
WSGI_APPLICATION = "sarvex.wsgi.application"
LOOPBACK_HOSTS = ("localhost", "127.0.0.1", "[::1]")
ALLOWED_HOSTS = hosts("ALLOWED_HOSTS", ",".join(LOOPBACK_HOSTS))

# --- Secrets ------------------------------------------------------------------------------------

# Plain HTTP is for local development. `make run` enables it.
SARVEX_INSECURE_HTTP = env_bool("SARVEX_INSECURE_HTTP")
_database_url = url("DATABASE_URL", {"postgres", "postgresql"}) or _embedded["DATABASE_URL"]
_keys = read_keys(
    SARVEX_HOME,
    is_development=SARVEX_INSECURE_HTTP
    or _database_url == _embedded["DATABASE_URL"]
    or bool(sandbox_url(SARVEX_HOME, database_url=_database_url)),
)
# If it is empty, startup stops in sarvex.apps, after a custom settings module could set it.
SECRET_KEY = _keys.secret
SECRET_KEY_IS_OURS = not env.str("SECRET_KEY", default="")
# Previous secret keys, newest first. They only decrypt and verify. `rotate_secrets` reports when
# they are no longer needed.
SECRET_KEY_FALLBACKS = _keys.fallbacks
DEBUG = env_bool("DEBUG")
# Fernet keys for merchants' provider secrets, newest first. To rotate, prepend a new key. If the
# list is empty, a key is derived from SECRET_KEY.
SARVEX_ENCRYPTION_KEYS = _keys.encryption
# Keys that earlier versions parsed differently: see sarvex.config.keys.
MISREAD_ENCRYPTION_KEYS = _keys.misread_encryption
MISREAD_KEY_VARIABLES = _keys.misread_variables

# --- Timeouts and retention -----------------------------------------------------------------------

SARVEX_PROVIDER_TIMEOUT = seconds("SARVEX_PROVIDER_TIMEOUT", "20")
SARVEX_DUPLICATE_WAIT = seconds("SARVEX_DUPLICATE_WAIT", "10")
SARVEX_STALE_AFTER = seconds("SARVEX_STALE_AFTER", "60")
SARVEX_REPLAY_WINDOW = seconds("SARVEX_REPLAY_WINDOW", "24h")
SARVEX_AUDIT_RETENTION = seconds("SARVEX_AUDIT_RETENTION", "90d")
SARVEX_OUTBOX_LEASE = seconds("SARVEX_OUTBOX_LEASE", "300")
# How long a buyer has to complete 3-D Secure.
SARVEX_BUYER_ACTION_TIMEOUT = seconds("SARVEX_BUYER_ACTION_TIMEOUT", "30m")

if SARVEX_STALE_AFTER <= SARVEX_PROVIDER_TIMEOUT:
    raise ImproperlyConfigured(
        "SARVEX_STALE_AFTER must be longer than SARVEX_PROVIDER_TIMEOUT: a provider call may be"
        " in progress until it times out"
    )
if SARVEX_AUDIT_RETENTION < SARVEX_REPLAY_WINDOW:
    raise ImproperlyConfigured(
        "SARVEX_AUDIT_RETENTION must not be shorter than SARVEX_REPLAY_WINDOW: responses must be"
        " kept while they can be replayed"
    )

# A file or HTTPS endpoint that receives the audit log's digests, so that there is a copy that the
# database's owner cannot change.
SARVEX_DIGESTS_TO = env.str("SARVEX_DIGESTS_TO", default="").strip()
if SARVEX_DIGESTS_TO and not SARVEX_DIGESTS_TO.startswith(("/", "https://")):
    raise ImproperlyConfigured("SARVEX_DIGESTS_TO must be an absolute file path or an https:// URL")

# --- PostgreSQL ---------------------------------------------------------------------------------

DATABASE_URL_IS_GIVEN = bool(env.str("DATABASE_URL", default=""))
DATABASE_URL = _database_url
# Set this when connecting through a pooler in transaction mode, such as PgBouncer.
SARVEX_DATABASE_POOLER = env.str("SARVEX_DATABASE_POOLER", default="").strip().lower()
if SARVEX_DATABASE_POOLER not in {"", "transaction"}:
    raise invalid("SARVEX_DATABASE_POOLER", "must be transaction or empty")
DATABASES = {"default": database_settings(DATABASE_URL, pooler=bool(SARVEX_DATABASE_POOLER))}
# A request gets a response within this time even if the database hangs.
SARVEX_DB_DEADLINE = seconds("SARVEX_DB_DEADLINE", "30")
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"

# --- Redis: replay cache, rate limits, Celery broker; never the source of truth -------------------

REDIS_URL_IS_GIVEN = bool(env.str("REDIS_URL", default="").strip())
# The URL carries all connection options, in the syntax of `redis.Redis.from_url`.
REDIS_URL = client_url(url("REDIS_URL", {"redis", "rediss", "unix"})) or _embedded["REDIS_URL"]
# The timeout of a Redis command, and how long Redis is skipped after a failure.
SARVEX_REDIS_TIMEOUT = seconds("SARVEX_REDIS_TIMEOUT", "50ms")
SARVEX_REDIS_REST = seconds("SARVEX_REDIS_REST", "5")

# --- Rate limits; 0 turns one off ---------------------------------------------------------------

# Per minute: requests of one API key, and failed authentications from one IP address.
SARVEX_RATE_LIMIT = env_int("SARVEX_RATE_LIMIT", 300_000, min_value=0, max_value=100_000_000)
SARVEX_AUTH_FAILURE_LIMIT = env_int(
    "SARVEX_AUTH_FAILURE_LIMIT", 300, min_value=0, max_value=100_000_000
)
# Per minute: OAuth registrations and metadata fetches that one IP address causes.
SARVEX_OAUTH_CLIENT_LIMIT = env_int(
    "SARVEX_OAUTH_CLIENT_LIMIT", 60, min_value=0, max_value=1_000_000
)
# For a guest's IP address or a connected assistant. All of a merchant's get the factor times more.
SARVEX_GUEST_RATE_LIMIT = env_int(
    "SARVEX_GUEST_RATE_LIMIT", 1000, min_value=0, max_value=100_000_000
)
SARVEX_GUEST_STORE_LIMIT = env_int(
    "SARVEX_GUEST_STORE_LIMIT", 100, min_value=0, max_value=1_000_000
)
SARVEX_GUEST_FREE_ORDER_LIMIT = env_int(
    "SARVEX_GUEST_FREE_ORDER_LIMIT", 10, min_value=0, max_value=1_000_000
)
SARVEX_GUEST_MERCHANT_FACTOR = env_int(
    "SARVEX_GUEST_MERCHANT_FACTOR", 3, min_value=0, max_value=1_000_000
)
# The units of one item that a guest's unfinished payments may hold, however low its stock is.
SARVEX_GUEST_HOLD_LIMIT = env_int("SARVEX_GUEST_HOLD_LIMIT", 10, min_value=0, max_value=1_000_000)
# Declined payments: of one checkout, and of one agent in a window.
SARVEX_CHECKOUT_DECLINE_LIMIT = env_int(
    "SARVEX_CHECKOUT_DECLINE_LIMIT", 10, min_value=0, max_value=1_000_000
)
SARVEX_AGENT_DECLINE_LIMIT = env_int(
    "SARVEX_AGENT_DECLINE_LIMIT", 500, min_value=0, max_value=1_000_000
)
SARVEX_DECLINE_WINDOW = seconds("SARVEX_DECLINE_WINDOW", "10m")

# --- Celery -------------------------------------------------------------------------------------

CELERY_BROKER_URL = broker_url(REDIS_URL)
CELERY_BROKER_USE_SSL = broker_tls(REDIS_URL)
CELERY_TASK_IGNORE_RESULT = True
CELERY_TASK_ACKS_LATE = False
CELERY_WORKER_HIJACK_ROOT_LOGGER = False
CELERY_BROKER_CONNECTION_RETRY_ON_STARTUP = True
CELERY_BROKER_CONNECTION_MAX_RETRIES = None  # a worker outlives any outage of Redis
CELERY_TIMEZONE = "UTC"
CELERY_WORKER_PREFETCH_MULTIPLIER = 1
# The number of tasks that reuse a process's database pool. By default each task gets a new one.
CELERY_DB_REUSE_MAX = 1000
# Seconds for a worker to finish its running tasks at shutdown.
CELERY_WORKER_SOFT_SHUTDOWN_TIMEOUT = 25.0
# Detect a hung broker. By default there is no timeout.
CELERY_BROKER_TRANSPORT_OPTIONS = {"socket_timeout": 10.0, "socket_connect_timeout": 2.0}
CELERY_BROKER_CONNECTION_TIMEOUT = 2.0
# Urgent tasks and long-running tasks have separate queues, and `Procfile` starts a worker for each.
# A worker without `--queues` serves both.
CELERY_TASK_QUEUES = {name: {"exchange": name, "routing_key": name} for name in ("celery", "long")}
CELERY_TASK_ROUTES = {
    "orders.catch_up_index": {"queue": "celery"},
    "orders.*": {"queue": "long"},
    "audit.hand_over_digests": {"queue": "long"},
    "audit.verify_trail": {"queue": "long"},
}
CELERY_BEAT_SCHEDULER = "sarvex.beat.Scheduler"
# The frequent tasks are sent only while they have work: see `orders.due_work`.
# Tasks never expire: a worker checks expiry by its own clock, so one that is ahead of beat would
# drop them all. Hours without a worker queue thousands of tasks, which is harmless: the first of
# each kind does the work that is due, and the rest return immediately.
CELERY_BEAT_SCHEDULE: dict[str, dict[str, Any]] = {
    "deliver the outbox": {"task": "idempotency.deliver_due", "schedule": 2.0},
    "look up unknown outcomes": {"task": "orders.reconcile_operations", "schedule": 5.0},
    "sync cards": {"task": "orders.sync_cards", "schedule": 5.0},
    "sync saved methods": {"task": "orders.sync_saved_methods", "schedule": 10.0},
    # These two only poll; orders/reconciliation/schedule.py decides when work is due.
    "reconcile providers": {"task": "orders.reconcile_providers", "schedule": 30.0},
    "read the balances": {"task": "orders.read_balances", "schedule": 60.0},
    "write the journal": {"task": "orders.book_orders", "schedule": 30.0},
    "roll up payment attempts": {"task": "orders.roll_up_attempts", "schedule": 60.0},
    "reconcile stores": {"task": "orders.reconcile_stores", "schedule": 30.0},
    "close obsolete requests": {"task": "orders.close_requests", "schedule": 60.0},
    "refresh feeds": {"task": "orders.refresh_feeds", "schedule": 10.0},
    "copy revocations": {"task": "orders.copy_revocations", "schedule": 30.0},
    "finish a restore": {"task": "orders.finish_restore", "schedule": 60.0},
    "announce shipping holds": {"task": "orders.announce_holds", "schedule": 30.0},
    "record anomalies": {
        "task": "orders.watch_anomalies",
        "schedule": crontab(minute="*/5"),
    },
    "index purchases": {"task": "orders.index_orders", "schedule": 3.0},
    "catch up the index": {"task": "orders.catch_up_index", "schedule": 10.0},
    "extend the audit hash chain": {"task": "audit.seal_trail", "schedule": 60.0},
    "verify the audit log": {"task": "audit.verify_trail", "schedule": 60.0},
    "export audit digests": {"task": "audit.hand_over_digests", "schedule": 60.0},
    "delete expired data": {"task": "orders.prune", "schedule": crontab(hour=4, minute=10)},
}

# --- Payment handlers ---------------------------------------------------------------------------

# The built-in handlers, each with the setting that points it at a simulator.
_PROVIDERS = {
    "stripe": ("orders.handlers.stripe.StripeHandler", "STRIPE_API_BASE"),
    "paypal": ("orders.handlers.paypal.PayPalHandler", "PAYPAL_API_BASE"),
    "adyen": ("orders.handlers.adyen.AdyenHandler", "ADYEN_API_BASE"),
    "braintree": ("orders.handlers.braintree.BraintreeHandler", "BRAINTREE_API_BASE"),
    "shop_pay": ("orders.handlers.shop_pay.ShopPayHandler", "SHOPIFY_API_BASE"),
}
PAYMENT_HANDLERS = {name: path for name, (path, _) in _PROVIDERS.items()}
CARD_ISSUERS = {"stripe": "orders.handlers.stripe.issuing.StripeIssuer"}
PAYOUT_PROVIDERS = {
    "stripe": "orders.handlers.stripe.connect.StripePayouts",
    "paypal": "orders.handlers.paypal.payouts.PayPalPayouts",
}
STORE_CONNECTORS = {
    "woocommerce": "orders.stores.woocommerce.connector.WooCommerce",
    "http": "orders.stores.http.connector.HttpStore",
}
API_BASE_SETTINGS = {name: setting for name, (_, setting) in _PROVIDERS.items()}
# Empty means the real provider. While `make run` is running, the default is its sandbox.
_API_BASES = {
    setting: url(setting, {"http", "https"})
    or sandbox_url(SARVEX_HOME, database_url=DATABASE_URL, setting=setting)
    for setting in API_BASE_SETTINGS.values()
}
globals().update(_API_BASES)
STRIPE_API_BASE = _API_BASES["STRIPE_API_BASE"]  # named for the type checker
# The Stripe-Version sent with shared payment tokens, which only a preview version accepts.
STRIPE_PREVIEW_VERSION = (
    env.str("STRIPE_PREVIEW_VERSION", default="").strip() or "2026-08-26.preview"
)
if not re.fullmatch(r"[0-9]{4}-[0-9]{2}-[0-9]{2}[ -~]*", STRIPE_PREVIEW_VERSION):
    raise invalid(
        "STRIPE_PREVIEW_VERSION", "is not a Stripe API version (example: 2026-08-26.preview)"
    )

# --- Email to buyers, staff and merchants' users --------------------------------------------------

# Without a mail server, no email is sent and actions that would send one are not offered.
_smtp = {
    "host": env.str("EMAIL_HOST", default="").strip(),
    "port": env_int("EMAIL_PORT", 25),
    "username": env.str("EMAIL_HOST_USER", default=""),
    "password": env.str("EMAIL_HOST_PASSWORD", default=""),
    "use_tls": env_bool("EMAIL_USE_TLS"),
    "use_ssl": env_bool("EMAIL_USE_SSL"),
    "timeout": seconds("EMAIL_TIMEOUT", "10").total_seconds(),
}
MAILERS: dict[str, dict[str, Any]] = {
    "default": {"BACKEND": "django.core.mail.backends.smtp.EmailBackend", "OPTIONS": _smtp}
}
DEFAULT_FROM_EMAIL = env.str("DEFAULT_FROM_EMAIL", default="").strip()
SENDS_MAIL = bool(_smtp["host"])
if SENDS_MAIL and "@" not in DEFAULT_FROM_EMAIL:
    raise ImproperlyConfigured("DEFAULT_FROM_EMAIL must be a sender address when EMAIL_HOST is set")
if _smtp["use_tls"] and _smtp["use_ssl"]:
    raise ImproperlyConfigured(
        "EMAIL_USE_TLS (STARTTLS) and EMAIL_USE_SSL are mutually exclusive: set the one that the"
        " mail server's port uses"
    )
# The public URL of Sarvex, for links in emails.
SARVEX_URL = url("SARVEX_URL", {"http", "https"})
# The merchant that agents discover at any allowed host that no other merchant has.
SARVEX_DEFAULT_MERCHANT = env.str("SARVEX_DEFAULT_MERCHANT", default="").strip()

# --- Outbox -------------------------------------------------------------------------------------

OUTBOX_SUBSCRIBERS = {
    "serving.checkout.order_intent": ["orders.subscribers.recovery.recover_operation"],
    "budget.declined": ["orders.buyers.automatic_pauses.pause_after_decline"],
    "budget.disputed": ["orders.buyers.automatic_pauses.pause_after_dispute"],
    "payment.wrong_mode": ["orders.anomalies.wrong_mode.report_wrong_mode"],
    "store.address_changed": ["orders.subscribers.store_changes.accept_entered_address"],
    "store.shipped_unpaid": ["orders.subscribers.store_changes.capture_or_report"],
    "mail.due": ["orders.mails.automatic.write_due_mail"],
    "mail.queued": ["orders.subscribers.mailer.deliver_mail"],
}
# Marks a batch of due events as delivered if their subscriber would have nothing to do.
OUTBOX_SWEEP = "orders.subscribers.recovery.sweep_finished"
# Numbers merchant events, which queues them for any subscribers of their topics.
OUTBOX_PUBLISH = "orders.webhooks.publish.publish_events"
# Topics that the webhook process delivers, so that a hung mail server blocks no Celery worker.
OUTBOX_APART = ["mail.due", "mail.queued"] if SENDS_MAIL else []
# The function that wakes the workers when an event is due. Empty disables wake-ups.
OUTBOX_NUDGE = "idempotency.tasks.wake_worker"
# The store sync that `deliver_outbox --once` also runs. In production, `deliver_webhooks` runs it.
OUTBOX_STORE_SYNC = "orders.stores.sender.sync_due"

# --- Webhooks to merchants ----------------------------------------------------------------------

# For development: allow webhooks to loopback and private addresses, even without TLS. Commands that
# share a database with a running `make run` inherit this, to reach its simulated store.
SARVEX_WEBHOOK_ALLOW_PRIVATE = env_bool(
    "SARVEX_WEBHOOK_ALLOW_PRIVATE",
    default=bool(sandbox_url(SARVEX_HOME, database_url=DATABASE_URL)),
)
# The function that the webhook sender calls every few seconds while it runs.
WEBHOOK_HEARTBEAT = "sarvex.heartbeats.record_webhooks"
# How orders are sent to agents' platforms: see `orders.webhooks.platform_formats`.
WEBHOOK_FORMATS = {
    "acp": "orders.api.acp.webhooks.OrderWebhooks",
    "ucp": "orders.api.ucp.webhooks.OrderWebhooks",
}

# --- Apps, middleware, templates ----------------------------------------------------------------

INSTALLED_APPS = [
    # No autodiscovery: the back office (orders.admin.site) is a separate admin site.
    "django.contrib.admin.apps.SimpleAdminConfig",
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.sessions",
    "django.contrib.messages",
    "django.contrib.postgres",
    "django.contrib.staticfiles",
    "axes",
    "django_otp",
    "django_otp.plugins.otp_totp",
    "django_otp.plugins.otp_static",
    "oauth2_provider",
    "rest_framework",
    "drf_spectacular",
    "drf_spectacular_sidecar",
    "audit",
    "idempotency",
    "orders",
    "sarvex",
]

# API requests use only the first three. The rest apply only to UI paths.
MIDDLEWARE = [
    "sarvex.middleware.RequestContext",
    "sarvex.database.deadlines.RequestDeadline",
    "sarvex.middleware.StaticFiles",
    "sarvex.middleware.WebSecurity",
    "sarvex.middleware.WebPolicy",
    "sarvex.middleware.WebSession",
    "sarvex.middleware.WebCommon",
    "sarvex.middleware.WebForms",
    "sarvex.middleware.WebCsrf",
    "sarvex.middleware.WebAuthentication",
    "sarvex.middleware.WebSecondFactor",
    "sarvex.middleware.WebIdleTimeout",
    "sarvex.middleware.WebMessages",
    "sarvex.middleware.WebFrames",
]

TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "DIRS": [RESOURCES / "templates"],
        "APP_DIRS": True,
        "OPTIONS": {
            "context_processors": [
                "django.template.context_processors.request",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
            ],
        },
    },
]

# --- Users: sign-in, sessions, cookies, transport -------------------------------------------------

PASSWORD_HASHERS = ["orders.ui.sign_in.hashing.QueuedPasswordHasher"]
AUTH_PASSWORD_VALIDATORS = [
    {"NAME": "django.contrib.auth.password_validation.UserAttributeSimilarityValidator"},
    {"NAME": "django.contrib.auth.password_validation.MinimumLengthValidator"},
    {"NAME": "django.contrib.auth.password_validation.CommonPasswordValidator"},
    {"NAME": "django.contrib.auth.password_validation.NumericPasswordValidator"},
]
PASSWORD_RESET_TIMEOUT = 3600  # seconds; the email and the pages say "one hour"
AUTHENTICATION_BACKENDS = [
    # Only enforces the lockout after too many failed sign-ins. It authenticates no users.
    "axes.backends.AxesStandaloneBackend",
    "django.contrib.auth.backends.ModelBackend",
]
# Lock out password guessing per username and IP address. Counting by both keeps a stranger from
# locking a user out, and one office from locking out another. An IPv6 /64 counts as one address.
AXES_LOCKOUT_PARAMETERS = [["username", "ip_address"]]
AXES_FAILURE_LIMIT = env_int("SARVEX_SIGN_IN_TRIES", 5, max_value=100)
AXES_COOLOFF_TIME = seconds("SARVEX_SIGN_IN_PAUSE", "15m")
AXES_RESET_COOL_OFF_ON_FAILURE_DURING_LOCKOUT = False
AXES_RESET_ON_SUCCESS = True
# Store only failures, without the submitted form data, and only while they count towards a lockout.
AXES_DISABLE_ACCESS_LOG = True
AXES_HANDLER = "orders.ui.sign_in.lockout.CountingHandler"
AXES_ENABLE_ADMIN = False
AXES_VERBOSE = False
# The number of reverse proxies that append to X-Forwarded-For. With 0 the header is ignored.
SARVEX_PROXIES = env_int("SARVEX_PROXIES", 0, min_value=0, max_value=10)
SARVEX_PROXIES_IS_GIVEN = bool(env.str("SARVEX_PROXIES", default=""))
AXES_CLIENT_IP_CALLABLE = "orders.base.client_address.rate_limit_ip"

# Any user can set up two-factor authentication. `staff` makes it mandatory for staff.
SARVEX_SECOND_FACTOR = env.str("SARVEX_SECOND_FACTOR", default="optional").strip().lower()
if SARVEX_SECOND_FACTOR not in {"optional", "staff"}:
    raise invalid("SARVEX_SECOND_FACTOR", "must be optional or staff")
OTP_TOTP_ISSUER = "Sarvex"

# Pages load only Sarvex's own script and style files, and nothing inline.
SECURE_CSP = {
    "default-src": ["'none'"],
    "script-src": ["'self'"],
    "style-src": ["'self'"],
    "img-src": ["'self'"],
    "font-src": ["'self'"],
    "connect-src": ["'self'"],
    "form-action": ["'self'"],
    "frame-ancestors": ["'none'"],
    "base-uri": ["'none'"],
}

SESSION_COOKIE_SECURE = CSRF_COOKIE_SECURE = not SARVEX_INSECURE_HTTP
SESSION_COOKIE_HTTPONLY = CSRF_COOKIE_HTTPONLY = True
SESSION_COOKIE_AGE = 8 * 3600  # one working day, regardless of activity
SESSION_EXPIRE_AT_BROWSER_CLOSE = True
# A session ends after this long without a page request.
SARVEX_SESSION_IDLE = seconds("SARVEX_SESSION_IDLE", "1h")
SESSION_COOKIE_SAMESITE = CSRF_COOKIE_SAMESITE = "Strict"
SECURE_SSL_REDIRECT = not SARVEX_INSECURE_HTTP
_YEAR = 365 * 24 * 3600
_hsts_seconds = env_int("SARVEX_HSTS_SECONDS", _YEAR, min_value=0, max_value=10 * _YEAR)
SECURE_HSTS_SECONDS = 0 if SARVEX_INSECURE_HTTP else _hsts_seconds
# These two bind other services of the domain, and are slow to undo.
SECURE_HSTS_INCLUDE_SUBDOMAINS = env_bool("SARVEX_HSTS_SUBDOMAINS")
SECURE_HSTS_PRELOAD = env_bool("SARVEX_HSTS_PRELOAD")
if SECURE_HSTS_PRELOAD and not (SECURE_HSTS_INCLUDE_SUBDOMAINS and _hsts_seconds >= _YEAR):
    raise invalid(
        "SARVEX_HSTS_PRELOAD",
        f"needs SARVEX_HSTS_SUBDOMAINS=1 and a SARVEX_HSTS_SECONDS of at least {_YEAR}",
    )
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
X_FRAME_OPTIONS = "DENY"
CSRF_FAILURE_VIEW = "orders.pages.errors.csrf_failed"
LOGIN_URL = "pages:sign-in"
# Django's checks look for its middleware by dotted path, and miss the subclasses in
# `sarvex.middleware`. The sign-in pages report lockouts, so django-axes needs no middleware.
SILENCED_SYSTEM_CHECKS = ["security.W001", "security.W002", "security.W003", "axes.W002"]

# --- OAuth for buyers' assistants -----------------------------------------------------------------

# All of the toolkit's models are replaced, so its migrations have nothing to do.
MIGRATION_MODULES = {"oauth2_provider": None}
OAUTH2_PROVIDER_APPLICATION_MODEL = "orders.OAuthClient"
OAUTH2_PROVIDER_GRANT_MODEL = "orders.OAuthCode"
OAUTH2_PROVIDER_ACCESS_TOKEN_MODEL = "orders.OAuthAccessToken"  # noqa: S105
OAUTH2_PROVIDER_REFRESH_TOKEN_MODEL = "orders.OAuthRefreshToken"  # noqa: S105
OAUTH2_PROVIDER_ID_TOKEN_MODEL = "orders.OAuthUnused"  # noqa: S105
OAUTH2_PROVIDER_DEVICE_GRANT_MODEL = "orders.OAuthUnused"
OAUTH_SCOPE = "shop"
OAUTH_REFRESH_LIFETIME = timedelta(days=90)  # without use
OAUTH2_PROVIDER = {
    "OAUTH2_SERVER_CLASS": "oauthlib.oauth2.WebApplicationServer",  # codes and refreshes only
    "OAUTH2_VALIDATOR_CLASS": "orders.api.oauth.validator.Validator",
    "ACCESS_TOKEN_GENERATOR": "orders.api.oauth.validator.new_access_token",
    "REFRESH_TOKEN_GENERATOR": "orders.api.oauth.validator.new_refresh_token",
    "DCR_ENABLED": True,
    "DCR_REGISTRATION_PERMISSION_CLASSES": ["oauth2_provider.dcr.AllowAllDCRPermission"],
    "CIMD_ENABLED": True,
    "CIMD_METADATA_FETCHER": "orders.api.oauth.clients.GuardedFetcher",
    "CIMD_REGISTRATION_PERMISSION_CLASSES": ["orders.api.oauth.clients.WithinRateLimit"],
    "CIMD_MAX_CONCURRENT_FETCHES": 4,
    "ALLOW_LOCALHOST_LOOPBACK": True,
    "SCOPES": {OAUTH_SCOPE: "Shop for the buyer, and see the resulting orders"},
    "ACCESS_TOKEN_EXPIRE_SECONDS": 3600,
    "REFRESH_TOKEN_EXPIRE_SECONDS": int(OAUTH_REFRESH_LIFETIME.total_seconds()),
    # A refresh can be repeated until the new refresh token is used, which may be days later.
    "REFRESH_TOKEN_GRACE_PERIOD_SECONDS": int(OAUTH_REFRESH_LIFETIME.total_seconds()),
    "REFRESH_TOKEN_REUSE_PROTECTION": True,
    "COMPLIANT_BCP_RFC9700_IMPLICIT_GRANT": True,
    "COMPLIANT_BCP_RFC9700_PASSWORD_GRANT": True,
    "COMPLIANT_BCP_RFC9700_PKCE_METHOD": True,
    "COMPLIANT_BCP_RFC9700_ACCESS_TOKEN_TRANSPORT": True,
    "COMPLIANT_BCP_RFC9700_AUTHZ_RESPONSE_ISS": True,
    "COMPLIANT_BCP_RFC9700_TOKEN_STORAGE": True,
}
# W008: `http` redirect URIs are for loopback addresses only (orders/api/oauth/clients.py).
# E001: a repeated refresh needs no stored plaintext (orders/api/oauth/validator.py).
SILENCED_SYSTEM_CHECKS += ["oauth2_provider.W008", "oauth2_provider.E001"]

# --- Language, time, static files ---------------------------------------------------------------

LANGUAGE_CODE = "en-us"
TIME_ZONE = "UTC"
# Only buyers' pages and emails activate another language (`orders.base.locales`).
USE_I18N = True
LANGUAGES = [
    ("en", "English"),
    ("nl", "Dutch"),
    ("fr", "French"),
    ("de", "German"),
    ("it", "Italian"),
    ("es", "Spanish"),
]
# Listed so that Sarvex's translations take precedence over those of other apps.
LOCALE_PATHS = [IMPORT_ROOT / "orders" / "locale"]
USE_TZ = True
STATIC_URL = "static/"
STATICFILES_DIRS = [
    RESOURCES / "static",
    *(
        (f"sarvex/handlers/{folder.parent.name}", folder)
        for folder in Path(__file__).resolve().parent.parent.glob("orders/handlers/*/browser")
    ),
]
STATIC_ROOT = env.str("STATIC_ROOT", default="") or None
WHITENOISE_USE_FINDERS = True
# Hashes of the providers' files on the buyer's page, by URL.
SARVEX_SCRIPT_INTEGRITY = integrity_hashes("SARVEX_SCRIPT_INTEGRITY")

# --- Request bodies -------------------------------------------------------------------------------

# 256 KiB fits the maximum of 500 line items with the longest ASCII names. Fewer fit in other
# scripts, which take two to four bytes per character.
DATA_UPLOAD_MAX_MEMORY_SIZE = 256 * 1024
# A refund form has three fields for each of 500 lines. A restock form has one more for each product
# that a line was exchanged for.
DATA_UPLOAD_MAX_NUMBER_FIELDS = 5000

# --- Web server ---------------------------------------------------------------------------------

# The threads per `sarvex web` process, and how many of its requests may wait for providers
# concurrently. One merchant gets half of those slots, enough for fifty duplicates in one process.
# Eight threads are reserved for fast requests.
SARVEX_WEB_THREADS = env_int("SARVEX_WEB_THREADS", 256, min_value=4, max_value=1000)
SARVEX_SLOW_REQUESTS = max(SARVEX_WEB_THREADS - 8, SARVEX_WEB_THREADS // 2)

# --- REST framework and OpenAPI -----------------------------------------------------------------

REST_FRAMEWORK = {
    "DEFAULT_AUTHENTICATION_CLASSES": ["orders.api.authentication.ApiKeyAuthentication"],
    "DEFAULT_PERMISSION_CLASSES": [],
    "DEFAULT_RENDERER_CLASSES": ["orders.api.rendering.JsonRenderer"],
    "DEFAULT_PARSER_CLASSES": ["orders.api.rendering.JsonParser"],
    "DEFAULT_CONTENT_NEGOTIATION_CLASS": "orders.api.rendering.AlwaysJson",
    "DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema",
    "EXCEPTION_HANDLER": "orders.api.problems.problem_response",
    "UNAUTHENTICATED_USER": None,
    "UNAUTHENTICATED_TOKEN": None,
    "DEFAULT_THROTTLE_CLASSES": [],
}

SPECTACULAR_SETTINGS = {
    "TITLE": "Sarvex",
    "VERSION": __version__,
    "DESCRIPTION": (
        "Checkouts, orders and payments for shopping agents and merchants. Requests are processed"
        " effectively once: a retry with the same idempotency key never creates a second charge"
        " or order."
    ),
    "OAS_VERSION": "3.1.1",
    "SERVERS": [{"url": "/"}],  # wherever the document is served
    "COMPONENT_NO_READ_ONLY_REQUIRED": True,
    "SERVE_INCLUDE_SCHEMA": False,
    "SERVE_PUBLIC": True,
    "SERVE_PERMISSIONS": [],
    "SWAGGER_UI_DIST": "SIDECAR",
    "SWAGGER_UI_FAVICON_HREF": "SIDECAR",
    # The path segment after this prefix names the tag, and the module in generated clients.
    "SCHEMA_PATH_PREFIX": r"/merchants/\{merchant_id\}",
    "ENUM_NAME_OVERRIDES": {
        "CheckoutSessionCapture": ["automatic", "manual"],
        "EventType": "orders.core.events.FOR_MERCHANTS",
    },
    "POSTPROCESSING_HOOKS": [
        "drf_spectacular.hooks.postprocess_schema_enums",
        "orders.api.openapi.input_schemas.describe_inputs",
        "orders.api.openapi.schemas.describe_bodies",
        "orders.api.openapi.responses.describe_problems",
        "orders.api.openapi.webhook_payloads.describe_webhooks",
        "orders.api.openapi.document_schemas.describe_documents",
    ],
}

# --- Metrics ------------------------------------------------------------------------------------

# The bearer token for /metrics. Without one, the endpoint is open only in development.
SARVEX_METRICS_TOKEN = env.str("SARVEX_METRICS_TOKEN", default="").strip()
store_metrics_in(metrics_folder(SARVEX_HOME))

# --- Traces -------------------------------------------------------------------------------------

# OpenTelemetry's SDK reads this and its other variables itself.
SENDS_TRACES = bool(env.str("OTEL_EXPORTER_OTLP_ENDPOINT", default="").strip())
if SENDS_TRACES:
    MIDDLEWARE.insert(1, "sarvex.tracing.RequestSpans")

# --- Logging ------------------------------------------------------------------------------------

LOG_LEVEL = env.str("LOG_LEVEL", default="").strip().upper() or "INFO"
if LOG_LEVEL not in logging.getLevelNamesMapping():
    raise invalid("LOG_LEVEL", "must be DEBUG, INFO, WARNING, ERROR or CRITICAL")
LOGGING_CONFIG = "sarvex.logging.configure"
LOGGING = {"level": LOG_LEVEL}
