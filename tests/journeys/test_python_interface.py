"""The examples in docs/reference/python.md, run as files under their own settings module."""

import json
import os
import re
import subprocess
import sys

import pytest
from django.db import connection

from sarvex.dev.servers import CHECKOUT
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import api_bases, web_process
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.http_store import http_store  # noqa: F401

pytestmark = pytest.mark.slow


@pytest.fixture
def extensions(tmp_path):
    """Save the examples, and return the environment variables that load them."""
    page = (CHECKOUT / "docs/reference/python.md").read_text("utf-8")
    for name, source in re.findall(r"```python\n# (\S+)\n(.*?)```", page, re.DOTALL):
        (tmp_path / name).write_text(source)
    return {
        "DJANGO_SETTINGS_MODULE": "acme_settings",
        "PYTHONPATH": f"{tmp_path}{os.pathsep}{CHECKOUT}",
    }


@pytest.fixture
def python(extensions, stripe, tmp_path):
    database = {"DATABASE_URL": database_url_of(connection.settings_dict["NAME"])}

    def run(*arguments, stdin=""):
        return subprocess.check_output(
            [sys.executable, *arguments],
            cwd=tmp_path,
            env=os.environ | api_bases(stripe.base_url) | database | extensions,
            input=stdin,
            text=True,
            timeout=TEST_TIMEOUT,
        )

    return run


@pytest.mark.extended
def test_the_script_charges_once_through_the_handler(python, acme, stripe):
    checkout = acme.checkout()

    outputs = [python("pay.py", acme.id, checkout) for _ in range(2)]

    [order] = acme.orders()
    assert all(f"200 {order['order_id']}\n" in output for output in outputs)
    [charge] = stripe.requests(account=acme.account, method="POST", path="/v1/payment_intents")
    assert charge["params"]["description"] == "Acme agent purchase"


@pytest.mark.extended
def test_the_subscriber_runs_after_the_payment_is_submitted(python, acme):
    acme.complete(acme.checkout(shipping_amount=7), "key", headers={"Prefer": "respond-async"})

    assert " charge succeeded 3007\n" in python("-m", "sarvex", "deliver_outbox", "--once")


@pytest.mark.extended
def test_the_connector_prices_a_cart(python, extensions, acme, stripe, http_store, tmp_path):  # noqa: F811
    python("-m", "sarvex", "set_store", acme.id, "discount", stdin=json.dumps(http_store.options))
    servers = {"database": connection.settings_dict["NAME"], "stripe": stripe.base_url}

    with web_process(tmp_path, workers=1, **servers, **extensions) as url:
        cart = acme.at(url).call(
            "POST", "/checkout", {"line_items": [{"sku": "MUG", "quantity": 1}]}
        )

    assert cart.json()["discount_amount"] == 120
