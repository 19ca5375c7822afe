"""Each recipe of the manual, run unchanged by its framework."""

import re
import signal

import pytest

from orders.models import Operation
from tests.frameworks.programs import LOCK, PAGE
from tests.frameworks.proxy import cut, drop, error_page

VISA = "pm_card_visa"
DECLINED = ["pm_card_chargeDeclined", "pm_card_chargeDeclinedExpiredCard"]


@pytest.fixture
def assert_paid_once(acme, stripe, proxy):
    def check(run):
        assert run.returncode == 0, run.stderr
        assert stripe.summary(acme.account).charges == 1, run.stdout
        [order_id] = [order["order_id"] for order in acme.orders()]
        assert run.stdout.splitlines() == [f"I bought {order_id}.", f"completed {order_id}"]
        assert not proxy.unused_faults

    return check


@pytest.mark.sample("openai")
def test_waits_for_a_slow_payment(program, acme, stripe, assert_paid_once):
    stripe.fault("delay", ms=6000, account=acme.account, method="POST", path="/v1/payment_intents")

    run = program.run(VISA)

    assert_paid_once(run)
    assert [fault["hits"] for fault in stripe.faults()] == [1]
    assert "Retrying" not in run.stderr


@pytest.mark.sample("pydantic")
def test_shows_the_model_every_decline(program, model, assert_paid_once):
    """Ten declines also take more turns than some frameworks allow by default."""
    assert_paid_once(program.run(*DECLINED * 5, VISA))

    codes = [result["error"]["decline_code"] for result in model.declines]
    assert codes == ["generic_decline", "expired_card"] * 5


@pytest.mark.sample("langchain")
def test_retries_a_dropped_connection(program, proxy, assert_paid_once):
    proxy.faults["create_checkout"] = [error_page(502)]
    proxy.faults["complete_checkout"] = [drop]

    assert_paid_once(program.run(VISA))


@pytest.mark.sample("openai")
def test_a_rerun_after_a_crash_pays_once(program, proxy, model, acme, stripe, assert_paid_once):
    proxy.faults["complete_checkout"] = [program.kill]
    assert program.run(VISA).returncode == -signal.SIGKILL
    assert stripe.summary(acme.account).charges == 1
    model.buyer = {"name": "Ada Byron"}

    assert_paid_once(program.run("pm_card_mastercard"))


@pytest.mark.extended
def test_retries_other_faults_from_the_first_request(program, proxy, assert_paid_once):
    proxy.faults["server/discover"] = [error_page(429, {"Retry-After": "6"})]
    proxy.faults["tools/list"] = [drop]
    proxy.faults["complete_checkout"] = [
        cut,
        error_page(504),
        error_page(429, {"Retry-After": "6"}),
    ]

    assert_paid_once(program.run(VISA))


@pytest.mark.extended
def test_an_outage_past_the_deadline_is_not_a_failed_payment(
    program, proxy, model, acme, stripe, assert_paid_once
):
    hurried = "import sarvex_mcp\nsarvex_mcp.DEADLINE = 15\nimport buy"
    (program.folder / "hurried.py").write_text(hurried)
    proxy.faults["complete_checkout"] = [drop] * 100

    run = program.run(VISA, script="hurried.py")

    assert (run.stdout, run.stderr.splitlines()[-1]) == ("", "TimeoutError"), run.stderr
    assert model.results[-1]["status"] == "open"
    assert stripe.summary(acme.account).charges == 1
    proxy.faults.clear()
    assert_paid_once(program.run(VISA))


@pytest.mark.sample("genai")
def test_the_last_line_reports_a_purchase_that_is_not_paid(program, acme, stripe):
    declined = program.run(DECLINED[0])
    challenged = program.run("pm_card_authenticationRequired")

    assert declined.stdout.splitlines()[-1].strip() == "payment_failed", declined
    assert challenged.stdout.splitlines()[-1].startswith("requires_action http"), challenged
    assert stripe.summary(acme.account).charges == 0


@pytest.mark.sample("genai")
def test_the_last_line_does_not_invite_a_second_payment_after_a_late_charge(program, acme):
    program.run(DECLINED[0])
    Operation.objects.filter(merchant=acme.id).update(contradicted_by=f"pi_{acme.id}")

    rerun = program.run(DECLINED[0])

    assert rerun.stdout.splitlines()[-1].strip() == "pending", rerun


def test_the_page_names_the_locked_versions():
    named = set(re.findall(r"^\| ([\w-]+) \| ([\d.]+) \|$", PAGE, re.MULTILINE))
    locked = set(re.findall(r"^([\w-]+)==(\S+)", LOCK.read_text(), re.MULTILINE))

    assert named
    assert named <= locked
