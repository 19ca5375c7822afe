"""Purchase statuses in search results."""

from __future__ import annotations

from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of


class TestASearch:
    def test_shows_the_new_attempt_after_an_expired_authorisation(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout(capture="manual", buyer={"email": "zed@example.com"})
        first = acme.complete(checkout, new_key()).json()
        stripe.expire(first["payment"]["reference"])
        acme.post_events(stripe, "payment_intent.canceled")
        stripe.fault("drop_after", account=acme.account, path="/v1/payment_intents", method="POST")
        assert acme.complete(checkout, new_key()).status == 202

        page = member_of(acme, "manager").see("/orders/search?q=zed@example.com")

        assert "Being checked" in page
        assert "Cancelled" not in page
