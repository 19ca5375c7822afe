"""The demo's merchants and users. They are created once per database, and shown at each start."""

from __future__ import annotations

import hashlib
import json
import secrets
import sys
from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from orders.sandbox.faults import SAMPLE_ACCOUNT
from sarvex.dev.console import show
from sarvex.dev.demos.demo_buyers import BUDGET_BUYER, email_of
from sarvex.dev.launcher import Launcher
from sarvex.dev.private import write_private

MERCHANT = "demo"
WOO_MERCHANT, WOO_MEMBER = "demo-woo", "woo-manager"
GALLERY_MERCHANT, GALLERY_MEMBER = "demo-failures", "failures"
ERRAND_MERCHANT = "demo-errand"
MIGRATE = ["sarvex", "migrate", "--no-input", "--verbosity=0"]
ATTEMPTS = 3  # of a step that is safe to repeat, and can time out on a busy machine
# The demos name their mandates, and the manual's examples use the same key without one.
OPTIONAL_MANDATE = {"agent": "default", "currency": "usd", "enforce": False}
BUY_PATH = "/buy"  # at the demo shop
DISCOUNT_CODE = "WELCOME10"
ROLES = ("merchant", "agent", "operator")
# Members sign in to the order pages, and staff to the back office.
MEMBERS = {"demo-viewer": "viewer", "demo-manager": "manager"}
STAFF = {"support": "support", "finance": "finance", "auditor": "auditor"}


def new_password() -> str:
    """Return a password that is easy to copy. Validation would reject an all-digit one."""
    return f"demo{secrets.token_hex(6)}"


@dataclass
class WooDemo:
    """The second merchant, whose store is a simulated WooCommerce shop."""

    stripe_secret_key: str = field(default_factory=lambda: f"sk_test_{secrets.token_hex(16)}")
    stripe_webhook_secret: str = field(default_factory=lambda: f"whsec_{secrets.token_hex(16)}")
    password: str = field(default_factory=new_password)
    api_keys: dict[str, str] = field(default_factory=dict)
    credentials: dict[str, str] = field(default_factory=dict)  # the shop's, once it is connected


@dataclass
class Gallery:
    """The merchant whose samples show disputes, declines and other failures."""

    stripe_secret_key: str = field(default_factory=lambda: SAMPLE_ACCOUNT + secrets.token_hex(16))
    stripe_webhook_secret: str = field(default_factory=lambda: f"whsec_{secrets.token_hex(16)}")
    password: str = field(default_factory=new_password)
    api_keys: dict[str, str] = field(default_factory=dict)
    finished: list[int] = field(default_factory=list)  # the stories' order numbers


@dataclass
class ErrandShop:
    """The merchant of the errand demo, whose unpaid carts would clutter the demo shop."""

    stripe_secret_key: str = field(default_factory=lambda: f"sk_test_{secrets.token_hex(16)}")
    stripe_webhook_secret: str = field(default_factory=lambda: f"whsec_{secrets.token_hex(16)}")
    api_keys: dict[str, str] = field(default_factory=dict)
    assistant: dict[str, str] = field(default_factory=dict)  # of a buyer without purchases


@dataclass
class Demo:
    """The demo's state and credentials. The database has only hashes of keys and passwords."""

    database: str  # which database it was seeded into
    stripe_secret_key: str
    stripe_webhook_secret: str
    passwords: dict[str, str]
    api_keys: dict[str, str] = field(default_factory=dict)
    complete: bool = False
    handlers: list[str] = field(default_factory=list)  # connected to their simulators
    has_catalogue: bool = False
    has_remote_store: bool = False
    cart_order: str = ""  # the id of the latest cart demo's order
    has_samples: bool = False
    woo: WooDemo = field(default_factory=WooDemo)
    gallery: Gallery = field(default_factory=Gallery)
    errand: ErrandShop = field(default_factory=ErrandShop)


def path_in(home: Path) -> Path:
    """Return the path of the private file with the demo's secrets."""
    return home / "demo.json"


def existing(home: Path, database_url: str) -> Demo | None:
    """Return the demo that an earlier start began in this database."""
    demo = read(home)
    return demo if demo and demo.database == _digest(database_url) else None


def _digest(database_url: str) -> str:
    return hashlib.sha256(database_url.encode()).hexdigest()[:16]


def prepared(home: Path, database_url: str) -> Demo:
    """Return this database's demo, generating its secrets on first use.

    The secrets are saved before they are used, so that interrupted seeding can resume.
    """
    demo = existing(home, database_url)
    if demo is None:
        demo = Demo(
            database=_digest(database_url),
            stripe_secret_key=f"sk_test_{secrets.token_hex(16)}",
            stripe_webhook_secret=f"whsec_{secrets.token_hex(16)}",
            passwords={username: new_password() for username in (*MEMBERS, *STAFF)},
        )
        write(home, demo)
    return demo


def seed(home: Path, launcher: Launcher, handlers: Sequence[str] = ()) -> Demo | None:
    """Migrate, create the missing demo merchants and users, and return the demo.

    The merchant is connected to the simulators of `handlers` at every start. Returns None, and
    forgets the demo, if its merchant is no longer in the database.

    Raises:
        DevError: a command failed.
    """
    command = [sys.executable, "-m", "sarvex.dev.seeding", *handlers]
    launcher.check_output(command, purpose="setting up the database")
    return read(home)


def show_details(demo: Demo, url: str) -> None:
    """Print the local demo's URLs, passwords and API keys."""
    show(f"  MCP URL      {url}/merchants/{MERCHANT}/mcp   API docs {url}/docs")
    for title, path, kind, users in (
        ("order pages", "/orders/", "member", MEMBERS),
        ("back office", "/admin/", "staff", STAFF),
    ):
        site = f"{title:12} {url}{path:8}"
        for username in users:
            show(f"  {site} {kind:6} {username:12} {demo.passwords[username]}")
            site = " " * len(site)
    if demo.gallery.api_keys:
        sign_in = f"member {GALLERY_MEMBER:12} {demo.gallery.password}"
        show(f"  failures     {url}/orders/ {sign_in}")
        buyer = email_of(BUDGET_BUYER)
        show(f"  buyer        {url}/account/{MERCHANT}   {buyer} (code appears here)")
    for role in ROLES:
        show(f"  API key      {role:8} {demo.api_keys[role]}")


def first_step(demo: Demo, url: str, buy_url: str = "") -> str:
    """Return the line that says what to try first."""
    if buy_url and demo.handlers and not demo.has_remote_store:
        return f"Try first: pay for an agent's cart in your browser at {buy_url}"
    return f"Try first: sign in as demo-manager at {url}/orders/{demo.cart_order}"


def details_text(demo: Demo, url: str, *, has_shop: bool) -> str:
    """Return an MCP client's configuration, and the second merchant's and its shop's keys."""
    headers = {"Authorization": f"Bearer {demo.api_keys['agent']}"}
    server = {"type": "http", "url": f"{url}/mcp", "headers": headers}
    lines = [
        "  MCP            paste this into your MCP client's configuration:",
        f"    {json.dumps({'mcpServers': {'sarvex': server}})}",
    ]
    woo = demo.woo
    if has_shop and woo.credentials:
        lines += [
            f"  WooCommerce    merchant {WOO_MERCHANT} sells MUG-1 and more from a simulated shop",
            f"    member       {WOO_MEMBER:15} {woo.password}   (manager of {WOO_MERCHANT})",
            *(f"    Sarvex key   {role:15} {woo.api_keys[role]}" for role in ROLES),
            *(f"    shop         {name:15} {value}" for name, value in woo.credentials.items()),
            f"    see and complete its orders at {woo.credentials['url']}/wp-admin/",
        ]
    return "\n".join([*lines, ""])


def read(home: Path) -> Demo | None:
    """Return the demo that is saved in this home, if any."""
    try:
        fields = json.loads(path_in(home).read_text("utf-8"))
        for unused in ("cardholder", "connected_account", "samples"):  # stored up to 0.6.0
            fields.pop(unused, None)
        woo, gallery = WooDemo(**fields.get("woo", {})), Gallery(**fields.get("gallery", {}))
        errand = ErrandShop(**fields.get("errand", {}))
        return Demo(**fields | {"woo": woo, "gallery": gallery, "errand": errand})
    except OSError, ValueError, TypeError, AttributeError:
        return None


def write(home: Path, demo: Demo) -> None:
    write_private(path_in(home), json.dumps(asdict(demo), indent=1))
