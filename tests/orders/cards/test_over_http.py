"""The simulator calls the real web server, as Stripe does."""

from collections import Counter
from functools import partial

import pytest

from tests.support.database.threads import at_once
from tests.support.spending.cards import new_card

pytestmark = pytest.mark.slow


def test_fifty_simultaneous_payments_stay_within_the_limit(acme, web):
    card = new_card(acme.at(web), max_per_day=3000).remove_backstop()
    url = f"{web}/handlers/stripe/{acme.id}/authorizations"
    card.issuing.configure_authorizations(url=url, delivery="normal", timeout_ms=60_000)
    assert card.issuing.authorize(card.reference, 0)["approved"]

    decided = at_once(*[partial(card.issuing.authorize, card.reference, 1000)] * 50)

    reasons = Counter(authorization["request_history"][0]["reason"] for authorization in decided)
    assert reasons == {"webhook_approved": 3, "webhook_declined": 47}
    assert (card.spent_and_held, len(card.authorizations())) == ((0, 3000), 51)
