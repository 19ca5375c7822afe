"""Partial captures and refunds by amount, on two bags of beans at 15.00 and two mugs at 9.00."""

import pytest

from orders.accounting.refunds_owed import amounts_owed
from tests.support.database.restores import lose_refunds
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, items, open_cart, stock_of
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items, stock_shelves, units

pytestmark = pytest.mark.slow
BEANS, MUGS, SAMPLE = ({"line_items": units(*counts)} for counts in ([2], [0, 2], [0, 0, 1]))


def buy(shop, *, capture="automatic", pm="pm_card_visa", **extra):
    for sku, price in {"BEANS": 1500, "MUG": 900, "SAMPLE": 0}.items():
        add_product(shop, sku, price=price)
    cart = open_cart(
        shop,
        items(BEANS=2, MUG=2, **extra),
        shipping_address=ADDRESS,
        buyer=BUYER,
        capture=capture,
        role="merchant",
    )
    return shop.complete(cart, new_key(), pm).json()["order_id"]


def counts(order, state):
    return [line.get(f"quantity_{state}", 0) for line in order["line_items"]]


def ship(shop, order_id):
    return counts(shop.order_action(order_id, "ship").json(), "shipped")


def refund_outside(shop, stripe, order_id, amount):
    refund = shop.refund_in_dashboard(stripe, order_id, amount)
    shop.post_events(stripe)
    return refund["id"]


def bounce(shop, stripe, reference):
    stripe.end_refund(reference, "failed")
    shop.post_events(stripe)


def test_a_capture_by_item_releases_the_other_units_and_their_stock_once(acme):
    order_id, key = buy(acme, capture="manual"), new_key()

    first, _ = (acme.order_action(order_id, "capture", BEANS, key=key).json() for _ in range(2))

    assert (first["amount"], counts(first["order"], "released")) == (3000, [0, 2])
    assert "amount_unassigned" not in first["order"]
    assert (stock_of(acme, "BEANS")[0], stock_of(acme)[0]) == (8, 10)
    assert acme.order_action(order_id, "refund", MUGS).json()["code"] == "refund_exceeds_captured"
    assert (ship(acme, order_id), acme.order(order_id)["status"]) == ([2, 0], "shipped")
    remainder = acme.order_action(order_id, "refund", {"restock": True}).json()
    assert (remainder["amount"], counts(remainder["order"], "refunded")) == (3000, [2, 0])
    assert (stock_of(acme, "BEANS")[0], stock_of(acme)[0]) == (10, 10)


@pytest.mark.parametrize(
    ("extra", "amount"), [({}, 2495), ({"shipping_amount": 0}, 2000), ({"amount": 2400}, 2400)]
)
def test_a_capture_by_item_includes_the_shipping_by_default(acme, extra, amount):
    stock_shelves(acme)
    cart = open_cart(
        acme, items(MUG=3, TEE=1), shipping_address=ADDRESS, capture="manual", role="merchant"
    )
    order_id = acme.complete(cart, new_key()).json()["order_id"]

    capture = acme.order_action(order_id, "capture", {"line_items": units(0, 1), **extra}).json()

    assert (capture["amount"], capture["order"].get("amount_unassigned")) == (amount, None)


@pytest.mark.fast
def test_a_capture_that_does_not_fit_the_order_is_rejected(acme):
    order_id = buy(acme, capture="manual", SAMPLE=1)
    invalid = [{"line_items": units(*quantities)} for quantities in ([], [3], [0, 0, 0, 1])]

    for body in (*invalid, SAMPLE, BEANS | {"amount": 3001}, {"shipping_amount": 0}):
        assert acme.order_action(order_id, "capture", body).status == 400, body
    assert acme.order(order_id)["amount_captured"] == 0


def test_the_remainder_of_a_capture_by_amount_is_not_refunded_but_assigned(acme):
    order_id = buy(acme, capture="manual")
    capture = acme.order_action(order_id, "capture", {"amount": 3000}).json()
    assert capture["order"]["amount_unassigned"] == 1800

    assert acme.order_action(order_id, "refund", MUGS).status == 409
    order = acme.order_action(order_id, "assign", MUGS | {"restock": True}).json()

    assert (counts(order, "released"), stock_of(acme)[0]) == ([0, 2], 10)
    assert ship(acme, order_id) == [2, 0]


@pytest.mark.fast
def test_a_dashboard_refund_is_assigned_once_and_its_units_do_not_ship(acme, stripe):
    order_id = buy(acme)
    refund_outside(acme, stripe, order_id, 3000)
    assert acme.order_action(order_id, "refund", BEANS).status == 409

    first, second = (acme.order_action(order_id, "assign", body) for body in (BEANS, MUGS))

    assert (counts(first.json(), "refunded"), second.status) == ([2, 0], 409)
    assert ship(acme, order_id) == [0, 2]


@pytest.mark.fast
def test_each_of_several_refunds_is_assigned_by_name(acme, stripe):
    order_id = buy(acme)
    sarvex_refund = acme.order_action(order_id, "refund", {"amount": 500}).json()["id"]
    dashboard_refund = refund_outside(acme, stripe, order_id, 2000)

    for body in (
        MUGS,
        {"refund": dashboard_refund},
        MUGS | {"refund": sarvex_refund},
        MUGS | {"refund": "re_0"},
    ):
        assert acme.order_action(order_id, "assign", body).status == 400, body
    bodies = [
        MUGS | {"refund": dashboard_refund},
        {"refund": sarvex_refund, "goodwill": True},
        {"goodwill": True},
    ]
    unassigned = [
        acme.order_action(order_id, "assign", body).json().get("amount_unassigned")
        for body in bodies
    ]

    assert (unassigned, ship(acme, order_id)) == ([700, 200, None], [2, 0])


@pytest.mark.extended
@pytest.mark.parametrize("is_outside", [False, True])
def test_units_are_owed_again_when_their_assigned_refund_bounces(acme, stripe, is_outside):
    order_id, mugs = buy(acme), MUGS | {"restock": True}
    if is_outside:
        reference = refund_outside(acme, stripe, order_id, 1800)
    else:
        reference = acme.order_action(order_id, "refund", {"amount": 1800}).json()["reference"]
    assert counts(acme.order_action(order_id, "assign", mugs).json(), "refunded") == [0, 2]

    bounce(acme, stripe, reference)

    assert counts(acme.order(order_id), "refunded") == [0, 0]
    assert (acme.order_action(order_id, "refund", mugs).json()["amount"], stock_of(acme)[0]) == (
        1800,
        10,
    )


def test_an_unknown_refund_only_holds_its_assigned_units_until_it_succeeds(acme, stripe):
    order_id = buy(acme)
    stripe.fault("drop_after", account=acme.account, method="POST")
    assert acme.order_action(order_id, "refund", {"amount": 1800}).status == 202

    order = acme.order_action(order_id, "assign", MUGS | {"restock": True}).json()
    assert (counts(order, "refunded"), stock_of(acme)[0]) == ([0, 0], 8)
    acme.post_events(stripe)

    assert (counts(acme.order(order_id), "refunded"), stock_of(acme)[0]) == ([0, 2], 10)


def test_items_that_may_have_been_repaid_by_amount_need_a_confirmation(acme, stripe):
    order_id = buy(acme)
    bounce(acme, stripe, acme.order_action(order_id, "refund", MUGS).json()["reference"])
    acme.order_action(order_id, "refund", {"amount": 1850})

    response = acme.order_action(order_id, "refund", MUGS | {"expected_amount_refunded": 1850})
    assert (response.status, acme.order(order_id)["amount_refunded"]) == (409, 1850)
    assert "18.50 USD was refunded" in response.json()["detail"]
    confirmed = acme.order_action(order_id, "refund", MUGS | {"despite_unassigned": True})

    assert confirmed.json()["order"]["amount_refunded"] == 3650


@pytest.mark.fast
def test_an_amount_that_reaches_the_price_of_a_unit_needs_a_confirmation(acme):
    order_id = buy(acme)
    acme.order_action(order_id, "refund", {"amount": 2300})

    refused = acme.order_action(order_id, "refund", MUGS)

    assert refused.status == 409
    assert refused.json()["confirm_with"] == {"despite_unassigned": True}
    assert acme.order_action(order_id, "refund", MUGS | {"despite_unassigned": True}).status == 200


def test_units_that_were_never_charged_are_not_refunded_after_shipping(acme):
    order_id = buy(acme, capture="manual")
    acme.order_action(order_id, "capture", {"amount": 3000})
    acme.order_action(order_id, "ship", {"despite_holds": ["amount_unassigned"]})

    for body in (MUGS, BEANS):
        refused = acme.order_action(order_id, "refund", body)
        assert refused.json()["confirm_with"] == {"despite_unassigned": True}


@pytest.mark.sample("earlier0-1")
@pytest.mark.fast("earlier0-1")
@pytest.mark.parametrize(
    ("earlier", "mugs"), [([1998], 1), ([999, 999], 2), ([500, 499], 1), ([1998 + 495], 2)]
)
def test_an_earlier_amount_that_matches_whole_units_needs_a_confirmation(acme, earlier, mugs):
    order_id = buy_items(acme)
    for amount in earlier:
        acme.order_action(order_id, "refund", {"amount": amount})

    assert acme.order_action(order_id, "refund", {"line_items": units(mugs)}).status == 409


@pytest.mark.extended
def test_a_refund_of_other_items_does_not_pay_for_a_failed_one(acme, stripe):
    order_id = buy(acme)
    bounce(acme, stripe, acme.order_action(order_id, "refund", MUGS).json()["reference"])

    bag = acme.order_action(order_id, "refund", {"line_items": units(1)}).json()
    assert amounts_owed([order_id]) == {order_id: 1800}
    bounce(acme, stripe, bag["reference"])
    assert amounts_owed([order_id]) == {order_id: 3300}
    acme.order_action(order_id, "refund", MUGS)
    assert amounts_owed([order_id]) == {order_id: 1500}
    acme.order_action(order_id, "refund", {"line_items": units(1)})
    assert amounts_owed([order_id]) == {order_id: 0}


@pytest.mark.extended
def test_the_last_items_do_not_give_away_a_restocking_fee(acme, stripe):
    order_id = buy(acme)
    acme.order_action(order_id, "refund", BEANS | {"amount": 1500})
    refund_outside(acme, stripe, order_id, 1800)

    assert acme.order_action(order_id, "refund", MUGS).status == 409


@pytest.mark.fast
def test_an_amount_below_the_price_takes_a_unit_only_if_confirmed(acme):
    order_id, bag = buy(acme), {"line_items": units(1)}
    acme.order_action(order_id, "refund", {"amount": 100})

    assert acme.order_action(order_id, "assign", bag).status == 400
    assert acme.order_action(order_id, "assign", bag | {"despite_shortfall": True}).status == 200


def test_a_lost_refund_that_was_assigned_to_goodwill_gets_its_items_on_a_retry(acme, stripe):
    order_id, key = buy(acme), new_key()
    acme.order_action(order_id, "refund", MUGS, key=key)
    lose_refunds(acme, order_id)
    acme.post_events(stripe)
    acme.order_action(order_id, "assign", {"goodwill": True})

    acme.order_action(order_id, "refund", MUGS, key=key)

    assert (acme.order(order_id)["amount_refunded"], ship(acme, order_id)) == (1800, [2, 0])


def test_items_of_an_assigned_refund_that_failed_while_pending_need_a_confirmation(acme, stripe):
    order_id = buy(acme, pm="pm_card_pendingRefund")
    pending = acme.order_action(order_id, "refund", {"amount": 1800})
    assert (pending.status, acme.order_action(order_id, "assign", MUGS).status) == (202, 200)
    bounce(acme, stripe, pending.json()["reference"])
    acme.order_action(order_id, "refund", {"amount": 1850})

    assert acme.order_action(order_id, "refund", MUGS).status == 409


def test_an_item_refund_that_a_restore_lost_counts_once(acme, stripe):
    order_id, key, mug = buy(acme), new_key(), {"line_items": units(0, 1)}
    acme.order_action(order_id, "refund", mug, key=key)
    lose_refunds(acme, order_id)
    acme.post_events(stripe)

    assert (
        acme.order_action(order_id, "refund", mug | {"expected_amount_refunded": 900}).status == 409
    )
    assert acme.order_action(order_id, "assign", mug).status == 200
    order = acme.order_action(order_id, "refund", mug, key=key).json()["order"]

    assert (order["amount_refunded"], counts(order, "refunded")) == (900, [0, 1])
    assert "amount_unassigned" not in order


def test_taking_off_a_free_sample_completes_the_order(acme):
    order_id = buy(acme, SAMPLE=1)
    acme.order_action(order_id, "ship", {"line_items": units(2, 2)})

    first, second = (acme.order_action(order_id, "refund", SAMPLE) for _ in range(2))

    assert (first.json()["status"], first.json()["amount_refunded"]) == ("shipped", 0)
    assert second.status == 409


@pytest.mark.extended
def test_a_manager_takes_off_a_free_sample(acme):
    order_id = buy(acme, SAMPLE=1)

    page = member_of(acme, "manager").do(f"/orders/{order_id}/refund", unshipped_2="1")

    assert "1 taken off" in page
    assert ship(acme, order_id) == [2, 2, 0]


def test_a_free_order_offers_to_take_off_items(acme):
    add_product(acme, "SAMPLE", price=0)
    cart = open_cart(acme, items(SAMPLE=2), shipping_address=ADDRESS)
    order_id, manager = (
        acme.complete(cart, new_key()).json()["order_id"],
        member_of(acme, "manager"),
    )
    assert "Take off items" in manager.see(f"/orders/{order_id}")

    manager.do(f"/orders/{order_id}/refund", unshipped_0="1")

    assert ship(acme, order_id) == [1]


def test_a_manager_sees_the_amount_and_captures_items_once(acme):
    order_id = buy(acme, capture="manual")
    path = f"/orders/{order_id}/capture-items"
    member_of(acme, "shipper").see(path, status=403)
    form = member_of(acme, "manager").opens(
        path, says="Calculate capture", unshipped_0="2", unshipped_1="0"
    )

    assert "This releases 2 × The mug." in form.send().text
    form.fields["says"] = "Capture 30.00 USD"

    assert all("30.00 USD captured, 18.00 USD released" in form.send().text for _ in range(2))
    assert counts(acme.order(order_id), "released") == [0, 2]


def test_a_manager_is_warned_before_refunding_items_and_assigns_instead(acme, stripe):
    order_id, manager = buy(acme), member_of(acme, "manager")
    reference = refund_outside(acme, stripe, order_id, 1850)

    page = manager.do(f"/orders/{order_id}/refund", unshipped_1="2")
    assert "may have been for these" in page
    fields = {"refund": reference, "unshipped_1": "2", "goodwill": "on"}
    form = manager.opens(f"/orders/{order_id}/assign", **fields)

    assert all("18.50 USD assigned to 2 × The mug and goodwill" in form.send().text for _ in "ab")
    assert (acme.order(order_id)["amount_refunded"], ship(acme, order_id)) == (1850, [2, 0])


@pytest.mark.extended
def test_a_manager_confirms_a_refund_in_the_same_form(acme, stripe):
    order_id = buy(acme)
    refund_outside(acme, stripe, order_id, 1000)
    form = member_of(acme, "manager").opens(f"/orders/{order_id}/refund", unshipped_1="2")

    assert form.send().status_code == 422
    form.fields["despite_unassigned"] = "on"

    assert "18.00 USD refunded" in form.send().text
