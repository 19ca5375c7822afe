"""Staff resolve operations that are stuck in submitting, or held after a provider's 500."""

import pytest

from audit.models import MutationAttempt
from orders.clock import database_now
from orders.models import Operation
from orders.payments import look_up
from tests.orders.admin.test_manual_resolution import resolve_path
from tests.orders.payments.outcomes.test_unresolved_payments import held
from tests.orders.ui.states import (
    concern_titles,
    findings,
    is_listed,
    purchase,
)
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key


@pytest.fixture
def submitting(acme, stripe):
    """Yield a charge that Stripe has made and whose sender never gets the response."""
    with Threads(1) as pool:
        _, request, release = held(pool, acme, stripe, new_key(), "after")
        yield acme.operations()[0]
        release()
        request.result(TEST_TIMEOUT)


class TestASubmittingOperation:
    @pytest.mark.sample("look-up")
    @pytest.mark.parametrize("action", ["look-up", "settle"])
    def test_is_a_finding_after_minutes_until_resolved(
        self, acme, stripe, finance, submitting, action
    ):
        acme.let_time_pass(200)
        assert list(findings(acme)) == ["submitting_for_long"]
        assert concern_titles(acme) == ["An operation stuck while being sent"]
        path = f"/admin/orders/operation/{submitting['id']}/"
        assert f"{path}{action}/" in finance.see(path)
        reference = look_up.fetch_outcome(Operation.objects.get(id=submitting["id"])).reference

        finance.do(f"{path}{action}/", verdict="succeeded", reference=reference, reason="Seen")

        assert findings(acme) == {}
        assert len(acme.orders()) == stripe.summary(acme.account).charges == 1

    def test_cannot_be_resolved_while_its_sender_may_be_running(self, acme, finance, submitting):
        form = {"intent": "a" * 32, "verdict": "failed", "reason": "Not seen"}

        page = finance.send(resolve_path(submitting), form)

        assert page.status_code == 409
        assert "It is still being sent." in page.text
        assert findings(acme) == {}


@pytest.mark.extended
class TestAChargeAfterAStored500:
    @pytest.fixture
    def operation(self, acme, stripe):
        stripe.fault("error_then_complete", account=acme.account, method="POST")
        operation = acme.complete(acme.checkout(), new_key()).json()
        acme.let_time_pass(63)
        look_up.look_up(operation["id"], actor="system:test", now=database_now())
        return operation

    def test_is_released_only_with_an_audited_acknowledgement(self, acme, finance, operation):
        path, form = (
            resolve_path(operation),
            {"verdict": "failed", "reason": "Not in the dashboard"},
        )
        assert "That can happen hours later" in finance.see(path)

        assert "Confirm that you accept this risk" in finance.do(path, **form)
        assert acme.operations()[0]["status"] == "indeterminate"

        finance.do(path, **form, accept_late_completion="on")
        assert acme.operations()[0]["status"] == "failed"
        entry = MutationAttempt.objects.get(mutation_type="resolve_operation", actor=finance.actor)
        assert entry.handler_response["accepted_late_completion"] is True

    def test_is_never_shown_as_not_charged(self, acme, stripe, finance, operation):
        checkout = operation["checkout_session_id"]
        before = finance.see(f"/admin/purchases/{checkout}/")
        finance.do(
            resolve_path(operation), verdict="failed", reason="Urgent", accept_late_completion="on"
        )

        for page in (before, finance.see(f"/admin/purchases/{checkout}/")):
            assert "may still complete it" in page
            assert "no money" not in page.lower()
        assert is_listed(acme, checkout, "state=released_unconfirmed")

        assert acme.complete(checkout, new_key()).status == 200
        stripe.complete_deferred(acme.account)
        acme.post_events(stripe)
        assert purchase(acme, checkout)["status_detail"] == "charged_twice"


def test_a_released_refund_warns_against_refunding_twice(acme, stripe, finance):
    order_id = acme.bought()
    stripe.fault("error_then_complete", account=acme.account, method="POST")
    operation = acme.order_action(order_id, "refund", {"amount": 2000}).json()
    acme.let_time_pass(63)

    finance.do(
        resolve_path(operation), verdict="failed", reason="Urgent", accept_late_completion="on"
    )

    state = purchase(acme, order_id)
    assert state["status_message"].startswith("Refund not confirmed: 20.00 USD")
    home = finance.see(f"/admin/?merchant={acme.id}")
    assert "may be refunded twice" in home
    assert f"{order_id}/refund/" not in home
    assert "refunded twice" in state["status_advice"]

    stripe.complete_deferred(acme.account)
    acme.post_events(stripe)
    assert purchase(acme, order_id)["status_detail"] == "to_ship"
