"""The arithmetic of card spending."""

import pytest

from orders.cards.amounts import amount_held, shares, split_refund
from orders.handlers.issuing import Decision, ProviderAuthorization


@pytest.mark.parametrize(
    ("status", "amount", "decisions", "captured", "is_overdue", "held"),
    [
        ("pending", 1500, [(1000, True), (500, True)], 0, False, 1500),
        ("pending", 1500, [(1000, True), (500, False)], 0, False, 1000),
        ("pending", 1000, [(1000, True)], 600, False, 400),  # `amount` is the total
        ("pending", 400, [(1000, True)], 600, False, 400),  # `amount` is the remainder
        ("pending", 1000, [(1000, True)], 1200, False, 0),
        ("pending", 1000, [], 0, False, 1000),
        ("closed", 1000, [(1000, False)], 0, False, 0),
        ("closed", 1000, [(1000, True)], 0, False, 1000),  # the capture is not listed yet
        ("closed", 1000, [(1000, True)], 0, True, 0),
        ("expired", 1000, [(1000, True)], 0, False, 1000),
        ("expired", 0, [(1000, True)], 600, False, 400),
        ("expired", 700, [(1000, True)], 0, False, 700),  # 300 was reversed
        ("expired", 1000, [(1000, True)], 0, True, 0),
        ("reversed", 1000, [(1000, True)], 0, False, 0),
    ],
)
def test_amount_held(status, amount, decisions, captured, is_overdue, held):
    authorization = ProviderAuthorization(
        reference="iauth_1",
        card="ic_1",
        status=status,
        approved=not decisions or decisions[0][1],
        amount=amount,
        currency="usd",
        decisions=tuple(Decision(amount=a, approved=ok, reason="") for a, ok in decisions),
        is_deciding=False,
        transactions=(),
    )

    assert amount_held(authorization, captured=captured, is_overdue=is_overdue) == held


@pytest.mark.parametrize(
    ("held", "captured", "unapproved", "restored", "expected"),
    [
        (300, 1200, 0, 0, ([(0, 1000), (300, 200)], (0, 0))),
        (1000, 800, 300, 0, ([(200, 800), (500, 0)], (300, 0))),
        (0, 1700, 200, 1600, ([(0, 0), (0, 0)], (0, 100))),
        (0, 900, 900, 0, ([(0, 0), (0, 0)], (0, 900))),
    ],
)
def test_shares(held, captured, unapproved, restored, expected):
    amounts = {"held": held, "captured": captured, "unapproved": unapproved, "restored": restored}

    assert shares([1000, 500], **amounts) == expected


@pytest.mark.parametrize(
    ("refund", "amount", "parts"),
    [
        ("new", 300, {"new": 300}),
        ("", 300, {"old": 300}),
        ("new", 800, {"new": 500, "old": 300}),
        ("unknown", 9000, {"old": 1000, "new": 500}),
        ("new", -300, {"new": -200}),  # a reversed refund
    ],
)
def test_split_refund(refund, amount, parts):
    purchases = {"old": (1000, 0), "new": (700, 200)}

    assert split_refund(amount, refund, purchases) == parts
