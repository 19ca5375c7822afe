"""The sandbox's responses, errors and events match Stripe's schemas."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from jsonschema import ValidationError

from orders.sandbox.stripe import disputes, intent_params
from orders.sandbox.stripe.issuing.actions import ADDRESS
from orders.sandbox.stripe.routes import API
from tests.orders.sandbox.receiver import receiver
from tests.orders.sandbox.server import (
    BANK_CURRENCIES,
    PREVIEW,
    RETURN_URL,
    StripeAccount,
    error_of,
)


@pytest.fixture
def stripe_account(traffic):
    return StripeAccount(traffic.url, traffic.key)


def use_payment_methods(stripe_account, control):
    customer = stripe_account.post("customers", email="ada@example.com")["id"]
    stripe_account.post(f"customers/{customer}", metadata={"label": "work"})
    method = stripe_account.post(
        "payment_methods", type="card", card={"token": control.wallet_token(stripe_account.key)}
    )["id"]
    stripe_account.post(f"payment_methods/{method}/attach", customer=customer)
    stripe_account.post(f"payment_methods/{method}", metadata={"label": "work"})
    stripe_account.pay(
        customer=customer, payment_method=method, expand=["customer", "payment_method"]
    )
    for path in (f"customers/{customer}", f"payment_methods/{method}", "payment_methods"):
        stripe_account.get(path)
    stripe_account.post(f"payment_methods/{method}/detach")
    stripe_account.post("payment_methods", type="link")
    path, limits = "shared_payment/granted_tokens", {"currency": "usd", "max_amount": 3500}
    token = stripe_account.post(
        f"test_helpers/{path}",
        payment_method="pm_card_visa",
        usage_limits=limits,
        stripe_version=PREVIEW,
    )["id"]
    stripe_account.get(f"{path}/{token}", stripe_version=PREVIEW)
    stripe_account.post(f"test_helpers/{path}/{token}/revoke", stripe_version=PREVIEW)


def make_payments(stripe_account, control):
    path = (
        f"payment_intents/{stripe_account.pay(confirm=None, allowed_payment_method_types=None).id}"
    )
    stripe_account.post(path, description="Tea", excluded_payment_method_types=["klarna"])
    stripe_account.post(f"{path}/confirm", error_on_requires_action=True)
    error_of(402, stripe_account.pay, payment_method="pm_card_chargeDeclined")
    for succeed in (True, False):
        control.authenticate(stripe_account.challenge(return_url=None)["id"], succeed=succeed)
    for legacy in (True, False):
        control.configure_account(stripe_account.key, legacy_partial_capture=legacy)
        stripe_account.post(
            f"payment_intents/{stripe_account.hold().id}/capture", amount_to_capture=1000
        )
        stripe_account.post(f"payment_intents/{stripe_account.hold().id}/cancel")
        control.expire(stripe_account.hold().id)
    control.pay_out(stripe_account.key)


def pay_with_confirmation_tokens(stripe_account, control):
    browser = StripeAccount(control.base_url, stripe_account.key)  # its requests are not the API's
    stripe_account.get("payment_method_configurations")
    for behaviour, currency in {"challenge": "usd", **BANK_CURRENCIES}.items():
        for succeed in (False, True):
            token = browser.enter(behaviour, email="ada@example.com")["id"]
            stripe_account.get(f"confirmation_tokens/{token}")
            intent = stripe_account.confirm(
                token,
                currency=currency,
                allowed_payment_method_types=["card", *BANK_CURRENCIES],
                return_url=RETURN_URL,
                use_stripe_sdk=False,
                expand=["payment_method"],
            )
            if behaviour in BANK_CURRENCIES:
                control.authenticate(intent.id, processing=True)
            control.authenticate(intent.id, succeed=succeed)
        control.end_refund(stripe_account.refund(intent).id, "succeeded")


def reverse_payments(stripe_account, control):
    intent = stripe_account.pay(payment_method="pm_card_riskLevelElevated")
    control.early_fraud_warning(intent.id)
    refund = stripe_account.post("refunds", charge=intent.latest_charge, amount=500)["id"]
    stripe_account.post(f"refunds/{refund}", metadata={"ticket": "7"})
    for status in ("pending", "failed"):
        control.end_refund(refund, status)
    waiting = control.end_refund(stripe_account.refund(intent, 500).id, "requires_action")["id"]
    control.end_refund(waiting, "canceled")
    dispute = control.dispute(intent.id, amount=1000)["id"]
    for status in disputes.STATUSES:
        control.move_dispute(dispute, status)
    control.open_review(stripe_account.pay().id)


def pay_connected_account(stripe_account, control):
    account = stripe_account.post(
        "accounts", type="express", capabilities={"transfers": {"requested": True}}
    )
    urls = {"return_url": RETURN_URL, "refresh_url": RETURN_URL}
    stripe_account.post("account_links", account=account["id"], type="account_onboarding", **urls)
    control.connect(stripe_account.key).finish_onboarding(account["id"])
    transfer = stripe_account.post(
        "transfers", amount=900, currency="usd", destination=account["id"], transfer_group="op_1"
    )
    stripe_account.post(f"transfers/{transfer['id']}/reversals", amount=100)
    stripe_account.get(f"transfers/{transfer['id']}/reversals")


def use_issued_card(stripe_account, control):
    cardholder = stripe_account.post(
        "issuing/cardholders", name="Ada", billing={"address": ADDRESS}
    )["id"]
    card = stripe_account.post(
        "issuing/cards",
        cardholder=cardholder,
        currency="usd",
        type="virtual",
        lifecycle_controls={"cancel_after": {"payment_count": 9}},
        spending_controls={"spending_limits": [{"amount": 5000, "interval": "all_time"}]},
    )["id"]
    path = "test_helpers/issuing/authorizations"
    stripe_account.post(path, card=card, amount=100)
    stripe_account.post(f"issuing/cards/{card}", status="active", metadata={"operation": "op_1"})
    stripe_account.post("ephemeral_keys", issuing_card=card, nonce="nonce")
    held = f"{path}/{stripe_account.post(path, card=card, amount=1000)['id']}"
    stripe_account.post(f"{held}/increment", increment_amount=9000)
    stripe_account.post(f"{held}/reverse", reverse_amount=100)
    stripe_account.post(f"{held}/expire")
    [capture] = stripe_account.post(f"{held}/capture", capture_amount=500)["transactions"]
    stripe_account.post(f"test_helpers/issuing/transactions/{capture['id']}/refund")
    for name in ("create_force_capture", "create_unlinked_refund"):
        stripe_account.post(f"test_helpers/issuing/transactions/{name}", card=card, amount=100)
    with receiver() as endpoint:
        control.issuing(stripe_account.key).configure_authorizations(url=endpoint.url)
        stripe_account.post(path, card=card, amount=100)


def test_every_route_and_event_type(stripe_account, stripe, traffic):
    for scenario in (
        use_payment_methods,
        make_payments,
        pay_with_confirmation_tokens,
        reverse_payments,
        pay_connected_account,
        use_issued_card,
    ):
        scenario(stripe_account, stripe)
    for path in (
        "accounts",
        "charges",
        "disputes",
        "events",
        "issuing/authorizations",
        "issuing/cardholders",
        "issuing/cards",
        "issuing/transactions",
        "payment_intents",
        "payouts",
        "radar/early_fraud_warnings",
        "refunds",
        "reviews",
        "transfers",
    ):
        stripe_account.get(f"{path}/{stripe_account.get(path, limit=100)['data'][0]['id']}")
    stripe_account.get("account")
    stripe_account.get("balance")
    stripe_account.get("balance_transactions", limit=100, expand=["data.source"])
    stripe_account.get("charges", expand=["data.refunds.data.balance_transaction"])

    assert traffic.validate() == {" ".join(route) for route in API}
    source = "".join(path.read_text() for path in Path(disputes.__file__).parent.rglob("*.py"))
    event_types = set(re.findall(r'emit\(\s*"([\w.]+)"', source))
    assert len(event_types) > 20
    assert event_types <= {event["type"] for event in stripe.events(stripe_account.key)}


def test_errors(stripe_account, stripe, traffic):
    paid = stripe_account.pay(key="taken")
    stripe_account.refund(paid)
    for changes in (
        {"amount": 1},
        {"amount": 10**12},
        {"amount": "x"},
        {"amount": None},
        {"colour": "red"},
        {"description": ""},
        {"return_url": "x"},
        {"customer": "cus_unknown"},
        {"allowed_payment_method_types": ["klarna"]},
        {"automatic_payment_methods": {"enabled": True}},
        {"key": "taken", "amount": 900},
    ):
        error_of(400, stripe_account.pay, **changes)
    for card in ("ExpiredCard", "IncorrectCvc", "ProcessingError", "Fraudulent", "StolenCard"):
        error_of(402, stripe_account.pay, payment_method=f"pm_card_chargeDeclined{card}")
    for status, fault in {409: "in_use", 429: "rate_limited", 500: "error_after"}.items():
        error_of(status, stripe_account.pay, payment_method=f"pm_sandbox_{fault}")
    error_of(400, stripe_account.refund, paid)
    error_of(400, stripe_account.post, f"payment_intents/{paid.id}/capture")
    error_of(401, StripeAccount(stripe_account.url, "sk_test_invalid").pay)
    error_of(
        403,
        StripeAccount(
            stripe_account.url,
            stripe.restricted_key(stripe_account.key, without=["payment_intents:write"]),
        ).pay,
    )
    error_of(404, stripe_account.get, "refunds/re_unknown")
    stripe.configure_account(stripe_account.key, charges_enabled=False)
    error_of(400, stripe_account.pay)

    assert len(traffic.validate(requests=False)) == 4


def test_transfer_errors(stripe_account, stripe, traffic):
    connect = stripe.connect(stripe_account.key)
    connect.configure(insufficient_balance=True)
    for account in ("acct_x", connect.create_account(onboarded=False), connect.create_account()):
        error_of(
            400, stripe_account.post, "transfers", amount=900, currency="usd", destination=account
        )
    error_of(403, stripe_account.get, "accounts/acct_x")

    assert traffic.validate() == {"POST transfers", "GET accounts/*"}


@pytest.mark.parametrize("action", ["Create", "Update", "Confirm"])
def test_accepts_only_published_intent_parameters(schemas, action):
    published = schemas.definitions[f"PaymentIntent{action}Params"]["properties"]

    # The one exception is for older API versions.
    assert getattr(intent_params, action.upper()) - set(published) == {"payment_method_types"}


class TestValidator:
    @pytest.mark.parametrize(
        "extra",
        [
            "colour=red",
            "amount=ten",
            "capture_method=later",
            "shipping[name]=Ada",
            "payment_method_data[shared_payment_granted_token]=spt_1",
        ],
    )
    def test_rejects_a_wrong_request(self, stripe_account, traffic, extra):
        stripe_account.pay()
        traffic.validate()
        traffic.exchanges[0].encoded_params += f"&{extra}"

        with pytest.raises(ValidationError):
            traffic.validate()

    @pytest.mark.parametrize(
        ("path", "changes"),
        [
            ("account", {"colour": "red"}),
            ("charges", {"data": [{"object": "charge"}]}),
            ("payment_methods/pm_card_visa", {"type": "cash"}),
        ],
    )
    def test_rejects_a_wrong_response(self, stripe_account, traffic, path, changes):
        stripe_account.get(path)
        traffic.validate()
        traffic.exchanges[0].response.update(changes)

        with pytest.raises(ValidationError):
            traffic.validate()
