"""The OpenAPI document in Node's tools, and the manual's TypeScript example against a server."""

import json
import os
import re
import subprocess

import pytest
import requests

from sarvex.dev.servers import CHECKOUT
from tests.support.deployment.exchanges import serving
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.system

PACKAGES = CHECKOUT / "requirements/scripts/node_modules"
GUIDE = (CHECKOUT / "docs/agents/typescript.md").read_text("utf-8")
FILES = re.findall(r"as `(\S+)`:\n\n```ts\n(.*?)^```$", GUIDE, re.MULTILINE | re.DOTALL)
OFFLINE = {"REDOCLY_TELEMETRY": "off", "REDOCLY_SUPPRESS_UPDATE_NOTICE": "true"}
MINIMAL_BODIES = """
import type { paths } from "./schema.js";
type Body<Path extends keyof paths> = paths[Path]["post"] extends
  { requestBody: { content: { "application/json": infer Json } } } ? Json : never;

const sale: Body<"/checkout"> = { currency: "usd", line_items: [{ quantity: 1, unit_amount: 5 }] };
const cart: Body<"/checkout"> = { line_items: [{ sku: "MUG", quantity: 1 }] };
const saved: Body<"/checkout/{checkout_id}/complete"> = { payment: { handler: "saved" } };
const card: Body<"/merchants/{merchant_id}/cards"> = { mandate: "mnd_1", cardholder: "ich_1" };
// @ts-expect-error
const empty: Body<"/checkout"> = { currency: "usd" };
"""


def run(folder, *command, **environment):
    return subprocess.run(
        command,
        cwd=folder,
        env={**os.environ, **OFFLINE, **environment},
        capture_output=True,
        text=True,
        timeout=TEST_TIMEOUT,
        check=False,
    )


@pytest.fixture(scope="module")
def project(web, tmp_path_factory):
    """Run the guide's `npx` commands with the locked packages, and return the folder."""
    folder = tmp_path_factory.mktemp("typescript")
    (folder / "node_modules").mkdir()
    (folder / "node_modules/@types").mkdir()
    (folder / "node_modules/@types/node").symlink_to(PACKAGES / "@types/node")
    for name, source in [*FILES, ("bodies.mts", MINIMAL_BODIES)]:
        (folder / name).write_text(source)
    for line in re.findall(r"^npx (.*)$", GUIDE, re.MULTILINE):
        program, *arguments = line.replace("$SARVEX", web).split()
        extra = ["bodies.mts"] if program == "tsc" else []
        result = run(folder, PACKAGES / ".bin" / program, *arguments, *extra)
        assert result.returncode == 0, result.stdout + result.stderr
    return folder


@pytest.fixture
def buy(project, acme, web, stripe):
    def run_example(card="pm_card_visa", url=web, program="buy.mjs"):
        environment = {"SARVEX": url, "SARVEX_KEY": acme.keys["merchant"]}
        return run(project, "node", program, "order-1001", card, **environment)

    return run_example


def proxy(web, faults):
    """Forward every request, and replace the responses to completions with `faults`, in turn."""

    def respond(exchange):
        response = exchange.forward(web)
        if not (exchange.path.endswith("/complete") and faults):
            exchange.deliver(response)
        elif (status := faults.pop(0)) != "lost":
            exchange.reply(status, b"<html>Bad Gateway</html>", {"Content-Type": "text/html"})

    return serving(respond)


def assert_paid_once(shop, *results):
    [order] = shop.orders()
    for result in results:
        assert (result.returncode, result.stdout) == (0, f"Paid: {order['order_id']}\n"), result
    assert [payment.captured for payment in shop.provider().payments() if payment.captured] == [
        3000
    ]


def test_redocly_finds_no_error(web, tmp_path):
    document = requests.get(f"{web}/openapi.json", timeout=TEST_TIMEOUT).content
    (tmp_path / "openapi.json").write_bytes(document)

    result = run(tmp_path, PACKAGES / ".bin/redocly", "lint", "--format=json", "openapi.json")

    problems = json.loads(result.stdout)["problems"]
    assert [problem for problem in problems if problem["severity"] == "error"] == []
    assert result.returncode == 0


class TestTheExample:
    def test_pays_once_however_often_it_runs_and_with_whichever_card(self, acme, buy):
        assert_paid_once(acme, buy(), buy(), buy("pm_card_mastercard"))

    @pytest.mark.parametrize("fault", ["lost", 502])
    def test_retries_a_response_that_did_not_arrive(self, acme, web, buy, fault):
        faults = [fault]

        with proxy(web, faults) as url:
            assert_paid_once(acme, buy(url=url))

        assert faults == []

    def test_retries_an_unknown_outcome(self, acme, buy):
        assert_paid_once(acme, buy("pm_sandbox_drop_after"))

    def test_reports_a_decline_and_then_takes_another_card(self, acme, buy):
        declined = buy("pm_card_chargeDeclined")

        assert (declined.returncode, declined.stdout) == (1, "")
        assert "payment_declined" in declined.stderr
        assert_paid_once(acme, buy(), buy("pm_card_chargeDeclined"))

    def test_reports_no_decline_while_another_card_may_pay(self, acme, buy):
        buy("pm_card_chargeDeclined")
        buy("pm_card_threeDSecure2Required")

        assert "StillUnknown" in buy("pm_card_chargeDeclined").stderr

    def test_hands_over_3d_secure_and_resumes(self, acme, stripe, buy):
        first = buy("pm_card_threeDSecure2Required")

        [charge] = acme.operations()
        assert first.returncode == 2
        assert first.stdout == f"Send the buyer to {charge['next_action']['url']}\n"
        stripe.authenticate(charge["reference"])
        acme.deliver_events()
        assert_paid_once(acme, buy("pm_card_threeDSecure2Required"))

    def test_does_not_call_a_refunded_order_paid(self, acme, buy):
        buy()
        acme.order_action(acme.orders()[0]["order_id"], "refund")

        for result in (buy(), buy("pm_card_mastercard")):
            assert (result.returncode, result.stdout) == (1, "")
            assert "refunded" in result.stderr

    def test_does_not_take_another_checkouts_order_for_its_own(self, acme, buy):
        acme.bought(metadata={"merchant_order_id": "order-1001"})

        result = buy()

        assert (result.returncode, result.stdout) == (1, "")
        assert "merchant_order_already_paid" in result.stderr

    def test_gives_up_at_its_deadline_and_a_rerun_finds_the_order(self, acme, web, project, buy):
        source = (project / "buy.mjs").read_text()
        (project / "hurry.mjs").write_text(source.replace("payment))", "payment, 3000))"))

        with proxy(web, [502] * 100) as url:
            result = buy(url=url, program="hurry.mjs")

        assert (result.returncode, result.stdout) == (1, "")
        assert "Money may have moved" in result.stderr
        assert_paid_once(acme, buy())
