"""Which units can be refunded or shipped, of two bags of beans at 15.00 and two mugs at 9.00."""

import json

import pytest

from orders.base.order_items import BOUNCED, PENDING, SUCCEEDED, restocked
from orders.core.rules.item_rules import ItemChoice, amount_for_items, plan_item_refund
from orders.fulfilment.parcel_contents import parcel_contents
from tests.orders.core.unsaved import BEANS, MUGS, an_order, result_of

EXCEEDS, NOT_ALLOWED = "refund_exceeds_captured", "invalid_transition"
INVALID, IN_PROGRESS = "invalid_request", "operation_in_progress"
MUG, BOTH_MUGS = {MUGS: 1}, {MUGS: 2}


@pytest.mark.parametrize(
    ("fields", "choice", "amount", "expected"),
    [
        ({}, ItemChoice(quantities={BEANS: 1, MUGS: 2}, shipping=500), None, 3800),
        ({}, ItemChoice(quantities=MUG), 800, 800),
        ({}, ItemChoice(quantities=MUG), 900, 900),
        ({}, ItemChoice(quantities=MUG), 901, INVALID),
        ({}, ItemChoice(quantities={2: 1}), None, INVALID),
        ({}, ItemChoice(quantities={MUGS: 3}), None, EXCEEDS),
        ({}, ItemChoice(shipping=501), None, EXCEEDS),
        ({}, ItemChoice(restock=True), 5299, INVALID),
        ({}, ItemChoice(restock=True), 5300, 5300),
        ({"amount_refunded": 5000}, ItemChoice(quantities=MUG), None, 300),
        ({"refunds": [(PENDING, MUG)]}, ItemChoice(quantities=MUG), None, 900),
        ({"refunds": [(PENDING, MUG)]}, ItemChoice(quantities=BOTH_MUGS), None, EXCEEDS),
        ({"refunds": [(SUCCEEDED, MUG)]}, ItemChoice(quantities=BOTH_MUGS), None, EXCEEDS),
        ({"refunds": [(BOUNCED, MUG)]}, ItemChoice(quantities=BOTH_MUGS), None, 1800),
        ({"shipped": MUG}, ItemChoice(cancels=True), None, NOT_ALLOWED),
        ({"shipped": MUG}, ItemChoice(quantities=MUG, unshipped=MUG), None, 900),
        ({"shipped": BOTH_MUGS}, ItemChoice(quantities=MUG, unshipped=MUG), None, NOT_ALLOWED),
    ],
)
def test_the_amount_of_a_refund_by_item(fields, choice, amount, expected):
    assert result_of(amount_for_items, an_order(**fields), choice, amount) == expected


@pytest.mark.parametrize(
    ("fields", "returned", "unshipped", "restocks"),
    [
        ({"shipped": MUG}, {}, 1, MUG),
        ({"shipped": MUG}, MUG, 0, MUG),
        ({"refunds": [(BOUNCED, MUG)]}, {}, 0, {}),
    ],
)
def test_a_unit_is_removed_and_restocked_once(fields, returned, unshipped, restocks):
    choice = ItemChoice(quantities=MUG, returned=returned, restock=True)

    refund = plan_item_refund(an_order(**fields), choice)

    assert (refund["lines"][0]["unshipped"], restocked(refund)) == (unshipped, restocks)


def test_a_stored_choice_loads_unchanged():
    choice = ItemChoice(quantities=BOTH_MUGS, returned=MUG, unshipped=MUG, shipping=5, restock=True)

    assert ItemChoice.load(json.loads(json.dumps(choice.dump()))) == choice


@pytest.mark.parametrize(
    ("refunds", "requested", "expected", "despite_refund"),
    [
        ([], None, BOTH_MUGS, BOTH_MUGS),
        ([], {BEANS: 1}, NOT_ALLOWED, NOT_ALLOWED),
        ([], {MUGS: 0}, INVALID, INVALID),
        ([(PENDING, MUG)], None, MUG, BOTH_MUGS),
        ([(PENDING, MUG)], BOTH_MUGS, IN_PROGRESS, BOTH_MUGS),
        ([(PENDING, BOTH_MUGS)], None, IN_PROGRESS, BOTH_MUGS),
        ([(BOUNCED, MUG)], None, MUG, MUG),
        ([(SUCCEEDED, BOTH_MUGS)], None, NOT_ALLOWED, NOT_ALLOWED),
    ],
)
def test_parcel_contents_after_a_partial_shipment(refunds, requested, expected, despite_refund):
    order = an_order(shipped={BEANS: 2}, refunds=refunds)

    assert result_of(parcel_contents, order, requested, despite_refund=False) == expected
    assert result_of(parcel_contents, order, requested, despite_refund=True) == despite_refund
