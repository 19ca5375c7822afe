"""Every spending route, as every role, at the caller's merchant and at another."""

import re

import pytest

from orders.api.urls import urlpatterns
from tests.support.shops.shop import new_key
from tests.support.spending.cards import issuing_of, new_card
from tests.support.spending.confirmations import new_intent
from tests.support.spending.payouts import connect, new_payee

pytestmark = pytest.mark.slow

M = "merchants/<merchant:merchant_id>"
MANDATE, CARD = f"{M}/mandates/<mandate:mandate_id>", f"{M}/cards/<card:card_id>"
BENEFICIARY = f"{M}/beneficiaries/<beneficiary:beneficiary_id>"
ROLES = ("agent", "operator", "merchant")
READ = {"GET": ROLES}
WIDEN, STOP = {"POST": ("merchant",)}, {"POST": ("operator", "merchant")}
# In the order in which they are called: closing and revoking come last.
SPENDING_ROUTES = {
    f"{M}/mandates": READ | WIDEN,
    MANDATE: READ | WIDEN,
    f"{MANDATE}/reservations": READ,
    f"{MANDATE}/executions": {"POST": ("agent", "merchant")},
    f"{M}/confirmation-intents": {"GET": ("operator", "merchant")} | WIDEN,
    f"{M}/confirmation-intents/<confirmation:intent_id>": {"GET": ("operator", "merchant")},
    f"{M}/beneficiaries": READ | WIDEN,
    BENEFICIARY: READ,
    f"{BENEFICIARY}/onboarding-link": WIDEN,
    f"{M}/payouts": READ,
    f"{M}/payouts/<payout:payout_id>": READ,
    f"{M}/cards": READ | WIDEN,
    CARD: READ,
    f"{CARD}/authorizations": READ,
    f"{CARD}/ephemeral-key": WIDEN,
    f"{CARD}/freeze": STOP,
    f"{CARD}/unfreeze": WIDEN,
    f"{CARD}/close": STOP,
    f"{MANDATE}/suspend": STOP,
    f"{MANDATE}/resume": WIDEN,
    f"{MANDATE}/revoke": STOP,
}


def path_of(route, ids):
    return "/" + re.sub(r"<\w+:(\w+)>", lambda match: ids[match[1]], route)


def test_the_table_has_every_method_of_its_routes():
    views = {str(url.pattern): getattr(url.callback, "view_class", None) for url in urlpatterns}

    for route, methods in SPENDING_ROUTES.items():
        assert set(views[route]().allowed_methods) - {"HEAD", "OPTIONS"} == set(methods), route


def test_roles_have_the_listed_access_and_none_at_another_merchant(acme, rival):
    payee = new_payee(acme)
    terms = {"agent": "default", "currency": "usd"}
    ids = {
        "merchant_id": acme.id,
        "mandate_id": payee.mandate,
        "beneficiary_id": payee.beneficiary,
        "payout_id": payee.pay().json()["payout_id"],
        "card_id": new_card(acme, payee.mandate).id,
        "intent_id": new_intent(acme, "create_mandate", body=terms),
    }
    account = connect(acme).create_account()
    bodies = {
        "mandates": terms,
        "executions": {"beneficiary": payee.beneficiary, "amount": 100},
        "confirmation-intents": {"action": "create_mandate", "body": terms},
        "beneficiaries": {"handler": "stripe", "name": "Ada", "destination": account},
        "onboarding-link": {"return_url": "https://shop.example/"},
        "cards": {"mandate": payee.mandate, "cardholder": issuing_of(acme).create_cardholder()},
        "ephemeral-key": {"nonce": "ephkn_pub_1"},
    }

    def send(shop, method, path, role):
        if method == "GET":
            return shop.call(method, path, role=role)
        body = bodies.get(path.rpartition("/")[2], {})
        body = body | {"reference": new_key()} if "amount" in body else body
        return shop.call(method, path, body, role=role, key=new_key())

    for route, methods in SPENDING_ROUTES.items():
        path, rival_path = path_of(route, ids), path_of(route, ids | {"merchant_id": rival.id})
        for method, allowed in methods.items():
            if rival_path.count("/") > 3:  # acme's id below the rival's own path
                response = send(rival, method, rival_path, "merchant")
                assert response.json()["code"] in {"not_found", "mandate_not_yours"}, route
            for role in ROLES:
                assert send(rival, method, path, role).status == 404, (route, role)
                response = send(acme, method, path, role)
                expected = {200, 201} if role in allowed else {403}
                assert response.status in expected, (route, method, role, response.content)
