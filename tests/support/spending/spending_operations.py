"""Operations on cards, beneficiaries and payouts whose outcome is unknown."""

from orders.clock import database_now
from orders.models import Operation
from orders.payments import look_up
from tests.support.spending.cards import new_card, post_card
from tests.support.spending.mandates import new_mandate
from tests.support.spending.payouts import new_payee, post_beneficiary

TYPES = (
    "payout",
    "onboarding",
    "card_issue",
    "activate",
    "freeze",
    "unfreeze",
    "close",
    "card_spend",
)


def fail_look_ups(shop, stripe):
    """Make every read at Stripe fail."""
    stripe.fault("error_before", account=shop.account, method="GET", status=500, times=None)


def unknown_operation(shop, stripe, kind, fault="drop_after"):
    """Return an operation of this type whose request or response was lost."""

    def lose(path):
        stripe.fault(fault, account=shop.account, method="POST", path=path)

    if kind == "payout":
        payee = new_payee(shop)
        lose("/v1/transfers")
        payee.pay()
    elif kind == "onboarding":
        lose("/v1/accounts")
        post_beneficiary(shop, email="ada@example.com", country="US")
    elif kind in ("card_issue", "activate"):
        lose("/v1/issuing/cards" if kind == "card_issue" else "/v1/issuing/cards/*")
        post_card(shop, new_mandate(shop))
    elif kind == "card_spend":
        new_card(shop).pay(1200)
        fail_look_ups(shop, stripe)
        shop.let_time_pass(90)
        spend = Operation.objects.get(merchant=shop.id, type=kind)
        look_up.look_up(spend.id, actor="system:test", now=database_now())
        stripe.clear_faults()
    else:
        card = new_card(shop)
        if kind == "unfreeze":
            card.post("freeze")
        lose("/v1/issuing/cards/*")
        card.post(kind)
    operation = Operation.objects.filter(merchant=shop.id, type=kind).latest("id")
    assert operation.is_unknown, operation
    return operation
