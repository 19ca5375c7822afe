"""`python -m sarvex.dev.seeding HANDLER…`: create the demo merchant of `make run`."""

from __future__ import annotations

import json
import os
import sys
from io import StringIO
from typing import Any

import django
from django.core.management import CommandError, call_command

from orders.sandbox.client import SandboxControl
from sarvex.dev import demo
from sarvex.dev.demo import MEMBERS, MERCHANT, ROLES, STAFF, Demo
from sarvex.dev.servers import default_home


def main() -> None:
    """Create the merchant, its members and the staff; exit 1 with one line when one is refused."""
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
    django.setup()
    home = default_home()
    demonstration = demo.read(home)
    assert demonstration is not None, "`make run` writes down what is to be created"
    try:
        if not demonstration.complete:
            demonstration.api_keys = _merchant_keys(demonstration)
            demo.write(home, demonstration)
            _create_people(demonstration)
            demonstration.complete = True
            demo.write(home, demonstration)
    except CommandError as refusal:
        sys.exit(str(refusal))
    _connect(demonstration, sys.argv[1:])
    demo.write(home, demonstration)


def _connect(demonstration: Demo, handlers: list[str]) -> None:
    from sarvex.dev.demo_providers import connect, prepare_spending  # imports models

    sandbox = SandboxControl(f"http://127.0.0.1:{os.environ['SANDBOX_PORT']}")
    service_url = f"http://127.0.0.1:{os.environ['PORT']}"
    demonstration.handlers = [
        handler for handler in handlers if connect(sandbox, handler, service_url=service_url)
    ]
    if "stripe" in demonstration.handlers:
        prepare_spending(sandbox, demonstration, service_url=service_url)


def _merchant_keys(demonstration: Demo) -> dict[str, str]:
    """Create the merchant; one that an interrupted seeding created gets new keys."""
    options = ["--name=Demo shop", "--currency=usd", "--skip-key-check"]
    options += [f"--stripe-secret-key={demonstration.stripe_secret_key}"]
    options += [f"--stripe-webhook-secret={demonstration.stripe_webhook_secret}"]
    try:
        keys: dict[str, str] = _json("create_merchant", MERCHANT, *options)["api_keys"]
    except CommandError as refusal:
        if "already" not in str(refusal):
            raise
        keys = {
            role: _json("create_api_key", MERCHANT, f"--role={role}")["api_key"] for role in ROLES
        }
    return keys


def _create_people(demonstration: Demo) -> None:
    for person, role in MEMBERS.items():
        _create(
            "create_member", [MERCHANT, person, f"--role={role}"], demonstration.passwords[person]
        )
    for person, group in STAFF.items():
        _create("create_staff", [person, f"--group={group}"], demonstration.passwords[person])


def _create(command: str, words: list[str], password: str) -> None:
    try:
        address = f"--email={words[-2]}@example.com"
        call_command(command, *words, address, f"--password={password}", stdout=StringIO())
    except CommandError as refusal:
        if "already" not in str(refusal):  # of an interrupted seeding, with this password
            raise


def _json(command: str, *words: str) -> dict[str, Any]:
    """Run a command and return what it printed."""
    output = StringIO()
    call_command(command, *words, "--json", stdout=output)
    answer: dict[str, Any] = json.loads(output.getvalue())
    return answer


if __name__ == "__main__":
    main()
