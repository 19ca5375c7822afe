"""The steps in docs/merchants/spending-tutorial.md, run in one shell against the web server."""

import os
import re
import subprocess
import sys
from urllib.parse import urlsplit

import pytest

from orders.merchants.credentials import save_credentials
from sarvex.dev.servers import CHECKOUT
from tests.journeys.test_tutorial import BLOCKS, MARK, Block, as_pattern, substitute_exports
from tests.support.database.databases import database_url_of
from tests.support.deployment.processes import api_bases
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.users import member_of

PAGE = CHECKOUT / "docs/merchants/spending-tutorial.md"
SECRET = "whsec_authorizations"


def connect_issuing(shop, stripe, web):
    """Set up real-time authorisations, as `make run` does for the demo merchant."""
    values = {"secret_key": shop.account, "authorization_secret": SECRET}
    save_credentials(merchant_id=shop.id, handler="stripe", values=values)
    url = f"{web}/handlers/stripe/{shop.id}/authorizations"
    issuing = stripe.issuing(shop.account)
    issuing.configure_authorizations(url=url, secret=SECRET, timeout_ms=int(TEST_TIMEOUT * 1000))


def type_in(shell, lines):
    shell.stdin.write(f"{lines}printf '\\n%s\\n' '{MARK}'\n")
    shell.stdin.flush()
    output = ""
    while (line := shell.stdout.readline()) != f"{MARK}\n":
        assert line, f"the shell stopped at\n{lines}\nafter\n{output}"
        output += line
    return output.rstrip("\n") + "\n"


def approve_as_manager(shop, approval_url):
    manager = member_of(shop, "manager")
    page = manager.see(urlsplit(approval_url).path)
    (link,) = re.findall(r'href="([^"]*/approve[^"]*)"', page)
    assert "The request was approved." in manager.do(link)


@pytest.mark.extended
def test_output_and_money_movements_match_the_tutorial(acme, stripe, web, database):
    connect_issuing(acme, stripe, web)
    matches = BLOCKS.finditer(PAGE.read_text("utf-8"))
    exports, functions, *steps = (Block(match["lines"], match["prints"]) for match in matches)
    values = {
        "SARVEX": web,
        "MERCHANT": acme.id,
        "MERCHANT_KEY": acme.keys["merchant"],
        "STRIPE": stripe.base_url,
        "ACCOUNT": acme.account,
    }
    services = {"DATABASE_URL": database_url_of(database), **api_bases(stripe.base_url)}
    with subprocess.Popen(
        ["/bin/sh", "-eu"],
        cwd=CHECKOUT,
        env={**os.environ, **services, "NO_PROXY": "*"},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    ) as shell:
        command = f'sarvex() {{ "{sys.executable}" manage.py "$@"; }}\n'
        type_in(shell, command + substitute_exports(exports, values) + functions.lines)
        for step in steps:
            output = type_in(shell, step.lines)
            assert as_pattern(step.prints).fullmatch(output), f"{step.lines}\nprints\n{output}"
            if "approval_url" in step.lines:
                approve_as_manager(acme, output.splitlines()[-1])

    assert stripe.summary(acme.account).charges == 1
    assert [transfer["amount"] for transfer in stripe.connect(acme.account).transfers()] == [2500]
    authorizations = stripe.issuing(acme.account).authorizations()
    assert [authorization["approved"] for authorization in authorizations] == [True, False]
