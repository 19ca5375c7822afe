"""Limits change in place."""

from collections import Counter
from functools import partial

import pytest

from idempotency.models import OutboxEvent
from tests.orders.mandates.test_limits import error_of, priced
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.spending.cards import new_card, run_outbox
from tests.support.spending.confirmations import approved, post_intent, require_confirmations
from tests.support.spending.mandates import (
    change_mandate,
    new_mandate,
    purchase,
    read_mandate,
    set_limits,
)

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]


@pytest.mark.extended
def test_lowering_keeps_usage_and_cards(acme):
    card = new_card(acme, max_per_month=10000, max_per_purchase=9000, max_total=50000)
    purchase(acme, card.mandate, **priced(9000))

    changed = set_limits(acme, card.mandate, max_per_month=5000, max_total=None).json()

    expected = {"id": card.mandate, "spent": 9000, "left": 0}
    assert changed.items() >= (expected | {"max_per_purchase": 9000, "max_total": None}).items()
    assert changed == read_mandate(acme, card.mandate)
    assert OutboxEvent.objects.filter(subject=card.mandate).count() == 2
    assert error_of(purchase(acme, card.mandate, **priced(100))) == (409, "mandate_limit_exceeded")
    run_outbox(acme)
    assert card.statuses == ("active", "active")
    assert set_limits(acme, card.mandate, max_per_month=9100).json()["left"] == 100
    assert purchase(acme, card.mandate, **priced(100)).status == 200


@pytest.mark.parametrize("limit", [100, 200])
def test_a_retry_does_not_undo_a_later_change(acme, limit):
    mandate = new_mandate(acme, max_total=100)
    retry = partial(set_limits, acme, mandate, key=new_key(), max_total=limit)
    first = retry()
    set_limits(acme, mandate, max_total=50)

    assert (first.status, retry().content) == (200, first.content)
    assert read_mandate(acme, mandate)["max_total"] == 50


@pytest.mark.fast
def test_only_valid_limits_of_a_current_mandate_change(acme, rival):
    mandate = new_mandate(acme)
    for name, value in {"max_total": 0, "approval_above": -1, "time_zone": "Asia/Tokyo"}.items():
        response = set_limits(acme, mandate, **{name: value})
        assert (response.status, list(response.json().get("errors", ()))) == (400, [name])
    assert set_limits(rival, mandate, max_total=1).status == 404

    change_mandate(acme, mandate, "suspend")
    assert set_limits(acme, mandate, max_total=1).json()["status"] == "suspended"
    change_mandate(acme, mandate, "revoke")
    assert error_of(set_limits(acme, mandate, max_total=2)) == (409, "invalid_transition")


@pytest.mark.fast
def test_only_widening_needs_a_confirmation(acme):
    mandate = new_mandate(acme, max_total=100, approval_above=10)
    require_confirmations(acme)
    change, wider = partial(set_limits, acme, mandate), {"max_total": 101, "max_per_day": 1}
    for limits in (wider, {"max_total": None}, {"approval_above": 11}, {"approval_above": None}):
        assert change(**limits).json()["code"] == "confirmation_required"
    invalid = post_intent(acme, "change_mandate", subject=mandate, body={"max_total": 0})
    assert list(invalid.json()["errors"]) == ["body.max_total"]
    stale = approved(acme, "change_mandate", subject=mandate, body=wider)

    assert change(max_total=50, max_per_week=900, max_per_day=None, approval_above=0).status == 200

    assert change(**wider, headers=stale).json()["code"] == "confirmation_invalid"
    header = approved(acme, "change_mandate", subject=mandate, body=wider)
    assert change(**wider, headers=header).json()["max_total"] == 101


def test_lowering_races_fifty_spends(acme, stripe):
    mandate = new_mandate(acme, max_total=40 * 3500)
    calls = [partial(acme.complete, acme.checkout(), new_key(), mandate=mandate) for _ in range(50)]
    calls.insert(10, partial(set_limits, acme, mandate, max_total=5 * 3500))

    responses = at_once(*calls)

    change = responses.pop(10)
    assert change.status == 200
    allowed = max(change.json()["purchases"], 5)  # those accepted earlier, or the new limit
    assert allowed <= 40
    assert Counter(response.status for response in responses) == {200: allowed, 409: 50 - allowed}
    assert stripe.summary(acme.account).charges == allowed
    assert read_mandate(acme, mandate)["spent"] == allowed * 3500
