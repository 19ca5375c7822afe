"""Saving beneficiaries, and creating their accounts at Stripe."""

import pytest
import requests
from django.db import connection
from django.test import Client
from django.utils import timezone

from orders.handlers.base import Outcome, Result
from orders.models import Operation
from orders.payments.settle import settle
from tests.orders.payouts.steps import look_up, run_recovery
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key, open_shop
from tests.support.spending.confirmations import approved, require_confirmations
from tests.support.spending.mandates import new_mandate
from tests.support.spending.payouts import connect, execute, new_beneficiary, post_beneficiary

pytestmark = pytest.mark.slow

CREATE = {"method": "POST", "path": "/v1/accounts"}
TABLES = (
    "idempotency_idempotencyrecord",
    "idempotency_outboxevent",
    "audit_mutationattempt",
    "orders_operation",
    "orders_beneficiary",
)


def read(shop, beneficiary_id):
    return shop.get(f"{{m}}/beneficiaries/{beneficiary_id}").json()


def listed(shop):
    return shop.get("{m}/beneficiaries").json()["data"]


def post_link(shop, beneficiary_id, *, key="", role="merchant", **body):
    path = f"/merchants/{shop.id}/beneficiaries/{beneficiary_id}/onboarding-link"
    return shop.call("POST", path, body, role=role, key=key or new_key())


def finish(link):
    """Complete onboarding at the simulator, and return where it sends the recipient."""
    assert link.startswith("http://127.0.0.1:")
    response = requests.post(
        link, {"result": "complete"}, allow_redirects=False, timeout=TEST_TIMEOUT
    )
    return response.headers["Location"]


def is_stored(text):
    with connection.cursor() as cursor:
        for table in TABLES:
            query = f"SELECT 1 FROM {table} t WHERE strpos(t::text, %s) + strpos(t::text, %s) > 0"  # noqa: S608
            cursor.execute(query, [text, text.encode().hex()])
            if cursor.fetchone():
                return True
    return False


class TestExistingAccount:
    def test_is_saved_once_without_a_write_at_the_provider(self, acme):
        destination, key = connect(acme).create_account(), new_key()
        first = post_beneficiary(acme, destination=destination, key=key)
        connect(acme).fault("error_before", times=None)

        retry = post_beneficiary(acme, destination=destination, key=key)

        assert (first.status, retry.content, retry.replayed) == (201, first.content, True)
        assert (first.json()["status"], first.json()["destination"]) == ("active", destination)
        assert (listed(acme), connect(acme).requests(method="POST")) == ([first.json()], [])

    def test_must_be_connected_to_the_merchant(self, acme, rival):
        response = post_beneficiary(acme, destination=connect(rival).create_account())

        assert (list(response.json()["errors"]), listed(acme)) == (["destination"], [])

    def test_is_not_saved_unchecked(self, acme):
        destination, key = connect(acme).create_account(), new_key()
        connect(acme).fault("error_before", method="GET")

        statuses = [post_beneficiary(acme, destination=destination, key=key).status for _ in "12"]

        assert statuses == [503, 201]

    def test_follows_a_restriction_by_webhook(self, acme):
        beneficiary = read(acme, new_beneficiary(acme))
        connect(acme).restrict(beneficiary["destination"])

        acme.deliver_events()

        assert listed(acme)[0]["status"] == "onboarding"

    @pytest.mark.fast
    def test_follows_a_restriction_after_a_declined_payout(self, acme, payee):
        connect(acme).restrict(listed(acme)[0]["destination"])
        payee.pay()

        run_recovery(acme)

        assert listed(acme)[0]["status_reason"] == "requirements.past_due"

    @pytest.mark.fast
    def test_at_paypal_is_saved_in_canonical_form(self, stripe):
        shop = open_shop("acme", handlers=("paypal",))

        saved = post_beneficiary(shop, destination="Ada@Example.com").json()

        assert (saved["destination"], saved["status"]) == ("ada@example.com", "active")
        assert post_link(shop, saved["id"]).json()["code"] == "beneficiary_not_ready"

    @pytest.mark.fast
    @pytest.mark.parametrize(
        ("fields", "field"),
        [
            ({"destination": "ada@example.com"}, "destination"),
            ({"destination": " "}, "destination"),
            ({"destination": "acct_1", "email": "ada@example.com"}, "email"),
            ({"handler": "adyen", "destination": "x"}, "handler"),
            ({"handler": "paypal"}, "destination"),
            ({"handler": "paypal", "destination": "ada@example.com"}, "handler"),
            ({"country": "usa"}, "country"),
        ],
    )
    def test_is_validated(self, acme, fields, field):
        assert list(post_beneficiary(acme, **fields).json()["errors"]) == [field]


class TestNewAccount:
    def test_is_created_with_a_link_that_activates_it(self, acme):
        response = post_beneficiary(acme, email="ada@example.com", country="CA")

        created, (account,) = response.json(), connect(acme).accounts()
        assert (response.status, created["status"]) == (201, "onboarding")
        assert (account["id"], account["country"]) == (created["destination"], "CA")
        assert finish(created["onboarding_url"]) == "http://testserver/onboarding/return"
        assert b"payout setup" in Client().get("/onboarding/return").content
        assert read(acme, created["id"])["status"] == "active"

    def test_sends_the_recipient_back_to_the_merchants_url(self, acme):
        url = "https://shop.example.com/suppliers"
        link = post_link(acme, post_beneficiary(acme).json()["id"], return_url=url).json()

        assert finish(link["onboarding_url"]) == url

    def test_is_replayed_with_a_new_link_that_is_never_stored(self, acme, caplog):
        key = new_key()
        first, retry = (post_beneficiary(acme, key=key).json() for _ in range(2))
        extra = post_link(acme, first["id"]).json()

        links = {
            beneficiary["onboarding_url"].rpartition("/")[2]
            for beneficiary in (first, retry, extra)
        }

        assert (retry["id"], len(links), len(connect(acme).accounts())) == (first["id"], 3, 1)
        assert is_stored(first["destination"])
        assert not any(is_stored(link) or link in caplog.text for link in links)
        assert len(acme.mutations(mutation_type="create_onboarding_link")) == 1

    @pytest.mark.fast
    def test_is_replayed_without_a_link_once_it_is_active(self, acme):
        key = new_key()
        connect(acme).finish_onboarding(post_beneficiary(acme, key=key).json()["destination"])
        acme.deliver_events()

        assert post_beneficiary(acme, key=key).json()["onboarding_url"] is None

    @pytest.mark.fast
    def test_is_returned_even_if_its_link_fails(self, acme):
        connect(acme).fault("error_before", path="/v1/account_links", times=2)

        created = post_beneficiary(acme)

        assert (created.status, created.json()["onboarding_url"]) == (201, None)
        assert [post_link(acme, created.json()["id"]).status for _ in range(2)] == [503, 200]

    def test_whose_response_is_lost_is_found_and_not_created_again(self, acme):
        connect(acme).fault("drop_after", **CREATE)
        key = new_key()

        first = post_beneficiary(acme, key=key)

        beneficiary = first.json()["beneficiary_id"]
        assert (first.status, read(acme, beneficiary)["status"]) == (202, "indeterminate")
        mandate = new_mandate(acme, beneficiaries=[beneficiary])
        assert execute(acme, mandate, beneficiary).json()["code"] == "beneficiary_not_ready"
        assert post_link(acme, beneficiary).json()["code"] == "beneficiary_not_ready"
        retry = post_beneficiary(acme, key=key)
        assert (retry.status, retry.json()["id"]) == (201, beneficiary)
        assert len(connect(acme).requests(**CREATE)) == 1

    def test_whose_request_never_arrived_is_created_by_a_retry(self, acme):
        connect(acme).fault("drop_before", **CREATE)
        key = new_key()
        first = post_beneficiary(acme, key=key).json()
        look_up(acme, first["id"], after=300)
        assert read(acme, first["beneficiary_id"])["status"] == "failed"

        assert post_beneficiary(acme, key=key).json()["id"] == first["beneficiary_id"]
        assert len(connect(acme).accounts()) == 1

    @pytest.mark.fast
    def test_that_is_found_after_it_had_failed_becomes_the_destination(self, acme):
        connect(acme).fault("drop_before", **CREATE)
        first = post_beneficiary(acme).json()
        look_up(acme, first["id"], after=300)
        metadata = Operation.objects.get(id=first["id"]).provider_metadata
        account = connect(acme).request("POST", "accounts", metadata=metadata)["id"]
        late = Outcome(result=Result.SUCCEEDED, reference=account, amount=0, currency="usd")

        settle(first["id"], late, actor="system:tests", now=timezone.now())
        run_recovery(acme)

        assert listed(acme)[0]["destination"] == account

    def test_requests_card_payments_too_as_stripe_requires(self, acme):
        post_beneficiary(acme)

        assert set(connect(acme).accounts()[0]["capabilities"]) == {"card_payments", "transfers"}

    @pytest.mark.fast
    def test_that_the_platform_may_not_create_is_a_setup_error(self, acme, stripe):
        error = {"type": "invalid_request_error", "message": "Your platform needs approval for it"}
        stripe.fault("error_before", status=400, account=acme.account, method="POST", **error)

        assert post_beneficiary(acme).json()["code"] == "payment_handler_misconfigured"

    def test_that_the_provider_rejects_has_failed(self, acme):
        error = {"status": 400, "type": "invalid_request_error", "code": "country_unsupported"}
        connect(acme).fault("error_before", **CREATE, **error)

        assert post_beneficiary(acme).json()["code"] == "provider_rejected"
        assert listed(acme)[0]["status"] == "failed"


class TestPermissions:
    @pytest.mark.parametrize("role", ["agent", "operator"])
    def test_only_the_merchant_creates_beneficiaries_and_links(self, acme, role):
        assert post_beneficiary(acme, role=role).status == 403
        assert post_link(acme, new_beneficiary(acme), role=role).status == 403

    @pytest.mark.fast
    def test_another_merchants_beneficiary_does_not_exist(self, acme, rival):
        beneficiary = new_beneficiary(acme)

        assert (read(rival, beneficiary)["status"], post_link(rival, beneficiary).status) == (
            404,
            404,
        )

    @pytest.mark.parametrize("has_account", [True, False])
    def test_a_required_confirmation_is_spent_once(self, acme, has_account):
        require_confirmations(acme)
        body, key = {"handler": "stripe", "name": "Northwind"}, new_key()
        if has_account:
            body["destination"] = connect(acme).create_account()
        assert post_beneficiary(acme, key=key, **body).json()["code"] == "confirmation_required"
        headers = approved(acme, "create_beneficiary", body=body)

        assert post_beneficiary(acme, key=key, headers=headers, **body).status == 201

        assert post_beneficiary(acme, key=key, **body).replayed
        assert post_beneficiary(acme, headers=headers, **body).status == 403
        assert len(listed(acme)) == 1
