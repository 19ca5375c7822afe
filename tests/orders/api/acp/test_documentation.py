"""The ACP example in docs/agents/protocols.md, run against the web server."""

import json
import os
import re
import subprocess

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.orders.api.acp.shops import charges
from tests.support.shops.stores import add_product

pytestmark = pytest.mark.system


def test_the_example_buys_once(web, acme, stripe):
    add_product(acme, "TEE-M")
    section = (
        (CHECKOUT / "docs/agents/protocols.md").read_text().split("\n## ACP\n")[1].split("\n## ")[0]
    )
    script = "".join(re.findall(r"```sh\n(.*?)```", section, re.DOTALL))
    variables = {
        "SARVEX": web,
        "AGENT_KEY": acme.keys["agent"],
        "STRIPE": stripe.base_url,
        "ACCOUNT": acme.account,
    }

    output = subprocess.check_output(
        ["/bin/sh", "-euc", script], env={**os.environ, **variables}, text=True
    )

    session = json.loads(output)
    assert (session["status"], session["order"]["status"]) == ("completed", "confirmed")
    assert charges(acme) == 1
