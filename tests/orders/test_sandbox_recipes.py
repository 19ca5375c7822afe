"""The curl recipes in docs/start/stripe-simulator.md, run against the web server."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path

import pytest
import requests

from tests.orders.sandbox.server import issue_card, new_key

pytestmark = pytest.mark.system

PAGE = Path(__file__).parents[2] / "docs/start/stripe-simulator.md"


def test_each_recipe_pays_once(web, acme, stripe):
    section = PAGE.read_text().split("## Try each payment method")[1].split("\n## ")[0]
    _exports, *recipes = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    variables = {
        "SARVEX": web,
        "MERCHANT_KEY": acme.keys["merchant"],
        "AGENT_KEY": acme.keys["agent"],
        "STRIPE": stripe.base_url,
        "ACCOUNT": acme.account,
    }

    output = subprocess.check_output(
        ["/bin/sh", "-euc", "".join(recipes)], env={**os.environ, **variables}, text=True
    )

    *orders, link = output.splitlines()
    assert [json.loads(order)["status"] for order in orders] == ["confirmed"] * 5
    assert link.startswith(web)
    page = requests.get(link, timeout=60)
    assert "Complete authentication" in page.text
    requests.post(page.url, {"result": "complete"}, allow_redirects=False, timeout=60)
    assert stripe.summary(acme.account).charges == 6


def test_connect_and_issuing_recipes(stripe):
    page, account = PAGE.read_text(), new_key()
    functions = re.findall(r"^(?:field|sandbox)\(\) .*\n", page, re.MULTILINE)
    sections = page.split("## Connect")[1].split("## Assumptions")[0]
    recipes = re.findall(r"```sh\n(.*?)```", sections, re.DOTALL)
    issuing = stripe.issuing(account)
    variables = {"STRIPE": stripe.base_url, "ACCOUNT": account, "CARD": issue_card(issuing)}
    script = "".join([*functions, *recipes, 'echo; echo "$CONNECTED $CARDHOLDER"'])

    output = subprocess.check_output(
        ["/bin/sh", "-euc", script], env={**os.environ, **variables}, text=True
    )

    authorization, ids = output.splitlines()
    assert [entry["amount"] for entry in json.loads(authorization)["transactions"]] == [-1000]
    assert ids.split() == [
        stripe.connect(account).accounts()[0]["id"],
        issuing.list_all("issuing/cardholders")[1]["id"],
    ]
