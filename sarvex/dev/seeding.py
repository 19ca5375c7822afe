"""`python -m sarvex.dev.seeding HANDLER…`: migrate, and create the demo merchants of `make run`.

One process does both, because loading Django takes seconds.
"""

from __future__ import annotations

import json
import os
import sys
from contextlib import nullcontext
from datetime import timedelta
from io import StringIO
from pathlib import Path
from typing import Any

from django.conf import settings
from django.contrib.auth.hashers import PBKDF2PasswordHasher
from django.core.management import CommandError, call_command
from django.db import OperationalError, connection

from orders.sandbox.client import SandboxControl
from sarvex.dev import demo
from sarvex.dev.demo import (
    MEMBERS,
    MERCHANT,
    ROLES,
    STAFF,
    WOO_MEMBER,
    WOO_MERCHANT,
    Demo,
    ErrandShop,
    Gallery,
    WooDemo,
)
from sarvex.dev.errand_burst import SKUS
from sarvex.dev.quick_migrations import quick_migrations
from sarvex.dev.servers import default_home
from sarvex.management.execute import execute

CONTACT_DETAILS = {
    "support_email": "hello@shop.example",
    "seller_address": "Demo Goods LLC\n48 Alder Street\nPortland, OR 97205\n+1 503 555 0142",
}


def main() -> None:
    """Create the merchants and users. On an error, print one line and exit with status 1."""
    earlier = demo.read(default_home())
    with nullcontext() if earlier and earlier.complete else quick_migrations():
        execute(demo.MIGRATE)
    # A full hash takes half a second for each user. These passwords are random, and Django
    # strengthens a hash at the first sign-in.
    PBKDF2PasswordHasher.iterations = 10_000
    for attempts_left in reversed(range(demo.ATTEMPTS)):
        try:
            _seed(default_home())
        except OperationalError:
            if not attempts_left:
                raise
            connection.close()
        else:
            return


def _seed(home: Path) -> None:
    from orders.models import Merchant  # needs Django's setup

    demo_state = demo.read(home)
    assert demo_state is not None, "`make run` saves the demo state first"
    if demo_state.complete and not Merchant.objects.filter(id=MERCHANT).exists():
        demo.path_in(home).unlink()  # the database has been replaced
        return
    try:
        if not demo_state.complete:
            demo_state.api_keys = _merchant_keys(MERCHANT, "Demo shop", demo_state)
            demo.write(home, demo_state)
            _create_users(demo_state)
            demo_state.complete = True
            demo.write(home, demo_state)
        _connect(demo_state, sys.argv[1:])
        _seed_stores(home, demo_state, with_shop="stripe" in sys.argv[1:])
        if "stripe" in demo_state.handlers:
            _prepare_samples(home, demo_state)
            _prepare_errand(home, demo_state)
    except CommandError as error:
        sys.exit(str(error))
    demo.write(home, demo_state)


def _sandbox() -> SandboxControl:
    return SandboxControl(f"http://127.0.0.1:{os.environ['SANDBOX_PORT']}")


def _service_url() -> str:
    return f"http://127.0.0.1:{os.environ['PORT']}"


def _connect(demo_state: Demo, handlers: list[str]) -> None:
    # Both import models.
    from sarvex.dev.demos.demo_agents import free_demo_agent, seed_agent_settings, seed_public_keys
    from sarvex.dev.demos.demo_providers import connect, connect_issuing

    sandbox, service_url = _sandbox(), _service_url()
    demo_state.handlers = [
        handler for handler in handlers if connect(sandbox, handler, service_url=service_url)
    ]
    if "stripe" in demo_state.handlers:
        connect_issuing(sandbox, demo_state, service_url=service_url)
    seed_agent_settings(simulates_stripe="stripe" in demo_state.handlers)
    seed_public_keys(sandbox, demo_state.handlers)
    free_demo_agent()


def _seed_stores(home: Path, demo_state: Demo, *, with_shop: bool) -> None:
    """Create each part once, so that a developer's changes survive a restart."""
    # Both import models.
    from orders.models import Merchant
    from sarvex.dev.demos.demo_stores import connect_shop, seed_catalogue, seed_pictures

    merchant = Merchant.objects.get(id=MERCHANT)
    demo_state.has_remote_store = merchant.store is not None
    # The samples need every product.
    begins_samples = not demo_state.has_samples and not demo_state.gallery.api_keys
    if not demo_state.has_catalogue or (begins_samples and "stripe" in demo_state.handlers):
        if not merchant.is_live and not any(getattr(merchant, name) for name in CONTACT_DETAILS):
            call_command("set_merchant", MERCHANT, **CONTACT_DETAILS, stdout=StringIO())
        seed_catalogue()
        demo_state.has_catalogue = True
    seed_pictures(os.environ.get("SARVEX_URL") or _service_url())
    if not with_shop:
        return
    woo = demo_state.woo
    if not woo.api_keys:
        demo.write(home, demo_state)  # the secrets, before they are used
        _create_shop(WOO_MERCHANT, "Demo WooCommerce shop", WOO_MEMBER, woo)
        demo.write(home, demo_state)
    connect_shop(_sandbox(), woo, service_url=_service_url())


def _prepare_samples(home: Path, demo_state: Demo) -> None:
    """Create the gallery's merchant. A home can have samples without one."""
    # All import models.
    from orders.models import Merchant
    from orders.reconciliation.read_balances import read_balance
    from sarvex.dev.demos.demo_providers import connect_stripe

    gallery = demo_state.gallery
    if not gallery.api_keys and not demo_state.has_samples:
        demo.write(home, demo_state)  # the secrets, before they are used
        _create_shop(demo.GALLERY_MERCHANT, "Gallery of failures", demo.GALLERY_MEMBER, gallery)
        demo.write(home, demo_state)
    if gallery.api_keys:
        connect_stripe(_sandbox(), demo.GALLERY_MERCHANT, gallery, service_url=_service_url())
    if len(demo_state.handlers) == len(settings.API_BASE_SETTINGS):  # all are simulators
        # After a long break, the dashboard would warn of a late sync until the worker's next turn.
        read_balance(Merchant.objects.get(id=MERCHANT), time_limit=timedelta(seconds=30))


def _prepare_errand(home: Path, demo_state: Demo) -> None:
    """Each start needs a new buyer: for the previous one, all fifty carts would be repeats."""
    # Both import models.
    from sarvex.dev.demos.assistant_seeding import connect_new_buyer, open_to_buyers
    from sarvex.dev.demos.demo_providers import connect_stripe

    shop, merchant_id = demo_state.errand, demo.ERRAND_MERCHANT
    if not shop.api_keys:
        demo.write(home, demo_state)  # the secrets, before they are used
        shop.api_keys = _merchant_keys(merchant_id, "Errand demo", shop)
        demo.write(home, demo_state)
    connect_stripe(_sandbox(), merchant_id, shop, service_url=_service_url())
    open_to_buyers(merchant_id, SKUS)
    shop.assistant = connect_new_buyer(merchant_id)


def _create_shop(merchant_id: str, name: str, manager: str, shop: WooDemo | Gallery) -> None:
    keys = _merchant_keys(merchant_id, name, shop)
    _create("create_member", [merchant_id, manager, "--role=manager"], shop.password)
    shop.api_keys = keys


def _merchant_keys(
    merchant_id: str, name: str, demo_state: Demo | WooDemo | Gallery | ErrandShop
) -> dict[str, str]:
    """Create the merchant; one that an interrupted seeding created gets new keys."""
    options = [f"--name={name}", "--currency=usd", "--time-zone=UTC", "--skip-key-check"]
    options += [f"--stripe-secret-key={demo_state.stripe_secret_key}"]
    options += [f"--stripe-webhook-secret={demo_state.stripe_webhook_secret}"]
    try:
        keys: dict[str, str] = _json("create_merchant", merchant_id, *options)["api_keys"]
    except CommandError as error:
        if "already" not in str(error):
            raise
        keys = {
            role: _json("create_api_key", merchant_id, f"--role={role}", "--name=default")[
                "api_key"
            ]
            for role in ROLES
        }
    return keys


def _create_users(demo_state: Demo) -> None:
    for username, role in MEMBERS.items():
        _create(
            "create_member",
            [MERCHANT, username, f"--role={role}"],
            demo_state.passwords[username],
        )
    for username, group in STAFF.items():
        _create("create_staff", [username, f"--group={group}"], demo_state.passwords[username])


def _create(command: str, arguments: list[str], password: str) -> None:
    try:
        address = f"--email={arguments[-2]}@example.com"
        call_command(command, *arguments, address, f"--password={password}", stdout=StringIO())
    except CommandError as error:
        if "already" not in str(error):  # an interrupted run created it with this password
            raise


def _json(command: str, *arguments: str) -> dict[str, Any]:
    """Run a command and parse its JSON output."""
    output = StringIO()
    call_command(command, *arguments, "--json", stdout=output)
    result: dict[str, Any] = json.loads(output.getvalue())
    return result


if __name__ == "__main__":
    main()
