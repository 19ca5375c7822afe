"""The manual's UCP example, run against a web server that fetches the profile."""

import json
import os
import re
import subprocess

import pytest

from sarvex.dev.servers import CHECKOUT
from tests.protocols.ucp import stock_shop
from tests.support.deployment.processes import web_process

pytestmark = pytest.mark.system


@pytest.mark.extended
def test_the_example_buys_once(acme, stripe, database, tmp_path):
    stock_shop(acme)
    section = (
        (CHECKOUT / "docs/agents/protocols.md").read_text().split("\n## UCP\n")[1].split("\n## ")[0]
    )
    script = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[0]

    with web_process(
        tmp_path,
        database=database,
        stripe=stripe.base_url,
        workers=1,
        SARVEX_DEFAULT_MERCHANT=acme.id,
    ) as url:
        variables = {"SARVEX": url, "AGENT_KEY": acme.keys["agent"]}
        output = subprocess.check_output(["/bin/sh", "-euc", script], env=os.environ | variables)

    checkout = json.loads(output)
    assert checkout["status"] == "completed"
    assert acme.order(checkout["order"]["id"])["status"] == "confirmed"
    assert acme.provider().summary().charges == 1
