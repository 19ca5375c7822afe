"""A confirmation intent lets a user approve one exact request, once."""

from collections import Counter
from datetime import timedelta
from functools import partial

import pytest
from django.db.models import F
from django.utils import timezone

from orders.errors import NotFound
from orders.mandates.confirmations import CannotDecide, UserRequired
from orders.models import ConfirmationIntent, Mandate
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.spending.cards import issuing_of, new_card, post_card
from tests.support.spending.confirmations import (
    approved,
    decide,
    new_intent,
    post_intent,
    read_intent,
    require_confirmations,
)
from tests.support.spending.mandates import change_mandate, new_mandate, post_mandate, read_mandate
from tests.support.spending.payouts import connect, post_beneficiary

pytestmark = pytest.mark.slow

TERMS = {"agent": "default", "currency": "usd", "max_total": 5000}
HEADER = "Confirmation-Intent-ID"


@pytest.fixture
def shop(acme):
    require_confirmations(acme)
    return acme


def age(intent_id, minutes):
    earlier = F("expires_at") - timedelta(minutes=minutes)
    ConfirmationIntent.objects.filter(id=intent_id).update(expires_at=earlier)


def error_of(response):
    return response.status, response.json().get("code")


def mandate_count(shop):
    return Mandate.objects.filter(merchant=shop.id).count()


class TestCreateIntent:
    def test_returns_the_approval_url_and_replays(self, acme, settings):
        settings.SARVEX_URL = "https://pay.example/"
        key = new_key()

        first, again = (post_intent(acme, "create_mandate", body=TERMS, key=key) for _ in "12")

        intent = first.json()
        assert (first.status, intent["status"], intent["body"]) == (201, "pending", TERMS)
        assert intent["approval_url"] == f"https://pay.example/orders/confirmations/{intent['id']}"
        assert (again.content, again.replayed) == (first.content, True)
        assert acme.get(first.headers["Location"], role="operator").json() == intent
        assert acme.get("{m}/confirmation-intents").json()["data"] == [intent]

    def test_links_to_the_requested_host_without_a_public_url(self, acme, settings):
        settings.SARVEX_URL = ""

        intent = post_intent(acme, "create_mandate", body=TERMS).json()

        assert intent["approval_url"].startswith("http://testserver/orders/")

    @pytest.mark.fast
    def test_validates_the_actions_input(self, acme, rival):
        own, foreign = new_mandate(acme), new_mandate(rival)
        card, for_tees = {"mandate": own, "cardholder": "ich_1"}, new_mandate(acme, skus=["TEE-M"])
        cases = [
            ("revoke_mandate", {"subject": own}, "action"),
            ("create_mandate", {"body": []}, "body"),
            ("create_mandate", {"body": {"agent": "default"}}, "body.currency"),
            ("create_mandate", {"body": TERMS | {"max_totl": 1}}, "body.max_totl"),
            ("create_mandate", {"body": TERMS | {"handlers": ["cash"]}}, "body.handlers"),
            ("create_mandate", {"body": TERMS | {"replaces": foreign}}, "body.replaces"),
            ("create_mandate", {"body": TERMS, "subject": own}, "subject"),
            ("resume_mandate", {}, "subject"),
            ("resume_mandate", {"subject": foreign}, "subject"),
            ("resume_mandate", {"subject": own, "body": {"max_total": 1}}, "body.max_total"),
            ("unfreeze_card", {"subject": own}, "subject"),
            (
                "create_beneficiary",
                {"body": {"handler": "paypal", "name": "A"}},
                "body.destination",
            ),
            ("create_card", {"body": {"mandate": own}}, "body.cardholder"),
            ("create_card", {"body": card | {"handler": "adyen"}}, "body.handler"),
            ("create_card", {"body": card | {"mandate": foreign}}, "body.mandate"),
            ("create_card", {"body": card | {"mandate": for_tees}}, "body.mandate"),
        ]

        for action, fields, field in cases:
            response = post_intent(acme, action, **fields)
            assert (response.status, list(response.json()["errors"])) == (400, [field])
        assert acme.get("{m}/confirmation-intents").json()["data"] == []

    def test_is_closed_to_agents_and_other_merchants(self, acme, rival):
        path = f"{{m}}/confirmation-intents/{new_intent(acme, 'create_mandate', body=TERMS)}"

        assert post_intent(acme, "create_mandate", body=TERMS, role="agent").status == 403
        assert post_intent(acme, "create_mandate", body=TERMS, role="operator").status == 403
        assert acme.get(path, role="agent").status == 403
        assert rival.get(path).status == 404
        assert rival.get("{m}/confirmation-intents").json()["data"] == []


class TestDecision:
    @pytest.mark.fast
    def test_requires_a_user_of_the_merchant(self, acme, rival):
        intent_id = new_intent(acme, "create_mandate", body=TERMS)

        for actor in ("merchant:default", "agent:anna@pages", "system:command"):
            for decision in ("approve", "reject"):
                with pytest.raises(UserRequired):
                    decide(acme, intent_id, decision, actor=actor)
        with pytest.raises(NotFound):
            decide(rival, intent_id, "approve")

        assert read_intent(acme, intent_id)["status"] == "pending"

    @pytest.mark.fast
    def test_lasts_ten_minutes_from_the_first_approval(self, acme):
        intent_id = new_intent(acme, "create_mandate", body=TERMS)
        later = timezone.now() + timedelta(minutes=9)

        decide(acme, intent_id, "approve", key=new_key(), now=later)
        decide(acme, intent_id, "approve", actor="staff:bo", now=later + timedelta(minutes=5))

        intent = ConfirmationIntent.objects.get(id=intent_id)
        assert intent.expires_at == later + timedelta(minutes=10)
        (entry,) = acme.mutations(mutation_type="approve_confirmation")
        assert entry["actor"] == intent.decided_by == "merchant:anna@pages"
        assert entry["handler_response"]["confirmation_intent"] == intent_id

    @pytest.mark.fast
    def test_cannot_approve_an_expired_intent(self, acme):
        intent_id = new_intent(acme, "create_mandate", body=TERMS)
        age(intent_id, 10)

        with pytest.raises(CannotDecide, match="has expired"):
            decide(acme, intent_id, "approve")

        assert read_intent(acme, intent_id)["status"] == "expired"

    @pytest.mark.fast
    def test_withdraws_an_unused_approval_permanently(self, shop):
        header = approved(shop, "create_mandate", body=TERMS)

        for _ in range(2):
            decide(shop, header[HEADER], "reject")

        with pytest.raises(CannotDecide, match="was rejected"):
            decide(shop, header[HEADER], "approve")
        response = post_mandate(shop, headers=header, **TERMS)
        assert error_of(response) == (403, "confirmation_invalid")
        assert len(shop.mutations(mutation_type="reject_confirmation")) == 1

    def test_either_withdraws_or_reports_that_the_approval_was_used(self, shop):
        header = approved(shop, "create_mandate", body=TERMS)

        def withdraw():
            try:
                return decide(shop, header[HEADER], "reject").status
            except CannotDecide:
                return 409

        rejection, response = at_once(withdraw, lambda: post_mandate(shop, headers=header, **TERMS))

        assert (rejection, response.status, mandate_count(shop)) in {(200, 403, 0), (409, 201, 1)}


class TestUse:
    @pytest.mark.fast
    def test_waits_for_the_approval_under_one_key(self, shop):
        create = partial(post_mandate, shop, key=new_key(), **TERMS)
        assert error_of(create()) == (403, "confirmation_required")
        header = {HEADER: new_intent(shop, "create_mandate", body=TERMS)}
        assert error_of(create(headers=header)) == (409, "confirmation_pending")

        decide(shop, header[HEADER], "approve")
        response = create(headers=header)

        intent = read_intent(shop, header[HEADER])
        assert (intent["status"], intent["used_for"]) == ("used", response.json()["id"])
        with pytest.raises(CannotDecide, match="already been used"):
            decide(shop, header[HEADER], "reject")

    def test_happens_once_among_simultaneous_requests(self, shop):
        header = approved(shop, "create_mandate", body=TERMS)

        responses = at_once(*[lambda: post_mandate(shop, headers=header, **TERMS)] * 8)

        outcomes = Counter(map(error_of, responses))
        assert outcomes == {(201, None): 1, (403, "confirmation_invalid"): 7}
        assert mandate_count(shop) == 1

    @pytest.mark.fast
    def test_covers_no_other_body_actor_or_merchant(self, shop, rival):
        header = approved(shop, "create_mandate", body=TERMS)
        path, other_key = f"/merchants/{shop.id}/mandates", shop.another_key("merchant", "other")

        responses = [
            post_mandate(shop, headers=header, **TERMS | {"max_total": 5001}),
            shop.call("POST", path, TERMS, token=other_key, key=new_key(), headers=header),
            post_mandate(rival, headers=header, **TERMS),
        ]

        assert set(map(error_of, responses)) == {(403, "confirmation_invalid")}
        reordered = dict(reversed(TERMS.items()))
        rotated = shop.another_key("merchant", "default")
        response = shop.call("POST", path, reordered, token=rotated, key=new_key(), headers=header)
        assert response.status == 201

    @pytest.mark.fast
    def test_fails_after_expiry(self, shop):
        header = approved(shop, "create_mandate", body=TERMS)
        age(header[HEADER], 10)

        response = post_mandate(shop, headers=header, **TERMS)

        assert error_of(response) == (403, "confirmation_invalid")
        assert "expired" in response.json()["detail"]

    def test_replays_after_expiry_with_or_without_the_header(self, shop):
        header, key = approved(shop, "create_mandate", body=TERMS), new_key()
        first = post_mandate(shop, key=key, headers=header, **TERMS)
        age(header[HEADER], 60)

        for headers in (header, None):
            again = post_mandate(shop, key=key, headers=headers, **TERMS)
            assert (again.status, again.content, again.replayed) == (201, first.content, True)

    def test_is_undone_when_the_request_fails(self, shop, monkeypatch):
        header = approved(shop, "create_mandate", body=TERMS)
        with monkeypatch.context() as patch:  # after the intent was written, before the commit
            patch.setattr("orders.payments.retries.keys.set_response", lambda *_: 1 / 0)
            assert post_mandate(shop, headers=header, **TERMS).status == 500

        assert read_intent(shop, header[HEADER])["status"] == "approved"
        assert post_mandate(shop, headers=header, **TERMS).status == 201

    def test_is_needed_to_resume_but_never_to_stop(self, acme):
        mandate_id, other_id = new_mandate(acme), new_mandate(acme)
        require_confirmations(acme)

        assert change_mandate(acme, mandate_id, "suspend").status == 200
        assert change_mandate(acme, other_id, "suspend").status == 200
        response = change_mandate(acme, mandate_id, "resume")
        assert error_of(response) == (403, "confirmation_required")
        header = approved(acme, "resume_mandate", subject=mandate_id)
        response = change_mandate(acme, other_id, "resume", headers=header)
        assert error_of(response) == (403, "confirmation_invalid")
        assert change_mandate(acme, mandate_id, "resume", headers=header).status == 200
        assert read_mandate(acme, mandate_id)["status"] == "active"
        assert change_mandate(acme, mandate_id, "revoke", headers=header).status == 200

    def test_is_needed_to_issue_a_card(self, acme):
        mandate_id, cardholder = new_mandate(acme), issuing_of(acme).create_cardholder()
        require_confirmations(acme)
        create = partial(post_card, acme, mandate_id, cardholder)
        assert error_of(create()) == (403, "confirmation_required")

        body = {"mandate": mandate_id, "cardholder": cardholder}
        header = approved(acme, "create_card", body=body)

        assert create(headers=header).json()["status"] == "active"
        assert error_of(create(headers=header)) == (403, "confirmation_invalid")
        assert len(issuing_of(acme).cards()) == 1

    def test_is_needed_to_unfreeze_but_never_to_freeze_or_close(self, acme):
        card = new_card(acme)
        require_confirmations(acme)

        assert card.post("freeze").json()["status"] == "frozen"
        assert error_of(card.post("unfreeze")) == (403, "confirmation_required")
        header = approved(acme, "unfreeze_card", subject=card.id)
        assert card.post("unfreeze", headers=header).json()["status"] == "active"
        assert card.post("close").json()["status"] == "closed"

    @pytest.mark.fast
    def test_survives_a_beneficiary_that_cannot_be_checked(self, shop):
        body = {"handler": "stripe", "name": "Ada", "destination": connect(shop).create_account()}
        assert error_of(post_beneficiary(shop, **body)) == (403, "confirmation_required")
        header = approved(shop, "create_beneficiary", body=body)
        connect(shop).fault("error_before", method="GET", path="/v1/accounts*")

        assert post_beneficiary(shop, headers=header, **body).status == 503

        assert read_intent(shop, header[HEADER])["status"] == "approved"
        assert post_beneficiary(shop, headers=header, **body).status == 201
