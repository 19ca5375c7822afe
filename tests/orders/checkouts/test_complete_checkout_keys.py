"""Scope, expiry and history of the idempotency key that completes a checkout."""

from __future__ import annotations

from django.conf import settings

from idempotency.redis_client import redis_client
from orders.sandbox.client import SandboxControl
from tests.idempotency.rows import backdate_responses
from tests.orders.api.payments import charges
from tests.support.shops.shop import Shop, new_key


class TestReusedKey:
    def test_is_refused_for_another_body(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        first = acme.complete(checkout, key)

        response = acme.complete(checkout, key, "pm_card_mastercard")

        assert (response.status, response.json()["code"]) == (409, "idempotency_key_reused")
        assert response.json()["retryable"] is False
        assert acme.complete(checkout, key).content == first.content
        assert charges(stripe, acme) == 1

    def test_is_refused_for_another_checkout(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key)

        response = acme.complete(acme.checkout(), key)

        assert (response.status, response.json()["code"]) == (409, "idempotency_key_reused")
        assert charges(stripe, acme) == 1

    def test_is_refused_for_another_agent_without_revealing_the_response(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        order_id = acme.complete(checkout, key).json()["order_id"]

        response = acme.complete(checkout, key, token=acme.another_key("agent"))

        assert (response.status, response.json()["code"]) == (409, "idempotency_key_reused")
        assert order_id not in response.content.decode()

    def test_is_independent_at_another_merchant(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()

        mine, theirs = acme.complete(acme.checkout(), key), rival.complete(rival.checkout(), key)

        assert (mine.status, theirs.status) == (200, 200)
        assert mine.json()["order_id"] != theirs.json()["order_id"]

    def test_replays_for_a_replacement_of_the_agents_own_api_key(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        first = acme.complete(checkout, key)

        again = acme.complete(checkout, key, token=acme.another_key("agent", "default"))

        assert again.content == first.content


class TestAnotherKeyForTheSameCheckout:
    def test_gets_an_error_that_names_the_existing_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        order_id = acme.complete(checkout, new_key()).json()["order_id"]

        response = acme.complete(checkout, new_key())

        assert (response.status, response.json()["code"]) == (409, "checkout_already_completed")
        assert response.json()["order_id"] == order_id
        assert charges(stripe, acme) == 1

    def test_is_refused_while_the_outcome_is_unknown(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout = acme.checkout()
        unknown = acme.complete(checkout, new_key(), "pm_sandbox_drop_after")

        response = acme.complete(checkout, new_key())

        assert unknown.status == 202
        assert (response.status, response.json()["code"]) == (409, "checkout_in_progress")
        assert response.json()["retryable"] is True
        assert response.json()["operation"]["id"] == unknown.json()["id"]
        assert "Retry-After" in response.headers
        assert charges(stripe, acme) == 1

    def test_may_try_again_after_a_decline(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()

        first = acme.complete(checkout, key, "pm_card_visa_chargeDeclined")
        again = acme.complete(checkout, key, "pm_card_visa_chargeDeclined")
        corrected = acme.complete(checkout, key, "pm_card_visa")
        paid = acme.complete(checkout, new_key(), "pm_card_visa")

        assert (first.status, first.json()["code"]) == (402, "payment_declined")
        assert first.json()["decline_code"] == "generic_decline"
        assert again.content == first.content
        assert again.replayed
        assert corrected.json()["code"] == "idempotency_key_reused"
        assert paid.status == 200
        assert charges(stripe, acme) == 1

    def test_reports_a_mistyped_payment_method(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()

        first = acme.complete(checkout, key, "pm_crad_visa")
        again = acme.complete(checkout, key, "pm_crad_visa")
        corrected = acme.complete(checkout, new_key(), "pm_card_visa")

        assert (first.status, first.json()["code"]) == (400, "payment_method_unknown")
        assert first.json()["retryable"] is False
        assert list(first.json()["errors"]) == ["payment.token"]
        assert first.json()["operation"]["status"] == "failed"
        assert (again.replayed, again.content) == (True, first.content)
        assert corrected.status == 200
        assert charges(stripe, acme) == 1

    def test_reports_that_the_buyer_must_act(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout()

        response = acme.complete(checkout, new_key(), "pm_card_authenticationRequired")

        assert (response.status, response.json()["code"]) == (402, "payment_requires_action")
        assert acme.orders() == []
        assert acme.get(f"/checkout/{checkout}").json()["status"] == "open"


class TestKeyExpiry:
    def test_replays_until_expiry_and_then_allows_a_new_request(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        first_checkout, second_checkout, key = acme.checkout(), acme.checkout(), new_key()
        first = acme.complete(first_checkout, key)
        still = acme.complete(first_checkout, key)
        early = acme.complete(second_checkout, key)

        backdate_responses(settings.SARVEX_REPLAY_WINDOW, merchant=acme.id)
        redis_client().flushdb()  # cached responses expire after the same time
        late = acme.complete(first_checkout, key)
        new = acme.complete(acme.checkout(), key)

        assert still.content == first.content
        assert early.json()["code"] == "idempotency_key_reused"
        assert (late.replayed, late.json()) == (True, first.json())
        assert (new.status, new.json()["generation"]) == (200, 1)
        assert new.json()["order_id"] != first.json()["order_id"]
        sent = [request["idempotency_key"] for request in stripe.requests(account=acme.account)]
        assert sent == [f"{acme.id}:{key}", f"{acme.id}:{key}:1"]


class TestKeyHistory:
    def test_lists_every_request_and_the_single_effect(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        order = acme.complete(checkout, key).json()
        acme.complete(checkout, key)
        acme.complete(checkout, key, "pm_card_mastercard")

        document = acme.get(f"{{m}}/idempotency-keys/{key}", role="agent").json()

        assert (document["state"], document["answer_status"]) == ("answered", 200)
        assert document["order_id"] == order["order_id"]
        assert [request["outcome"] for request in document["arrivals"]] == [
            "fresh",
            "replayed",
            "mismatch",
        ]

    def test_shows_which_request_was_sent_after_an_unsent_one(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("rate_limited", account=acme.account, method="POST")

        statuses = [acme.complete(checkout, key).status for _ in range(3)]

        document = acme.get(f"{{m}}/idempotency-keys/{key}").json()
        assert statuses == [503, 200, 200]
        assert [request["outcome"] for request in document["arrivals"]] == [
            "fresh",
            "sent_again",
            "replayed",
        ]

    def test_is_hidden_from_other_agents(
        self, acme: Shop, rival: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        acme.complete(acme.checkout(), key)
        path = f"/merchants/{acme.id}/idempotency-keys/{key}"

        other = acme.call("GET", path, token=acme.another_key("agent"))
        stranger = rival.call("GET", path, role="merchant")

        assert (other.status, stranger.status) == (404, 404)
