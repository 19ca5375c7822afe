"""Run the downloaded plugin's PHP against a Sarvex server. The order is 3 mugs and a tee: 77.00."""

import json
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from io import BytesIO
from pathlib import Path
from zipfile import ZipFile

import pytest
from django.utils import timezone

from idempotency import replay_cache
from orders.accounting.order_units import units_of
from orders.core.rules.request_rules import is_open
from orders.models import Merchant, Order, StoreOrder
from orders.reconciliation.after_restore import reconcile_merchant
from orders.stores.woocommerce.plugin_archive import plugin_archive
from tests.orders.api.intents import make_intent
from tests.orders.api.woocommerce.downloads import download, released_download
from tests.orders.erasure.scans import erase
from tests.real_shop.sales import sell
from tests.real_shop.test_staff_changes import refund_mug
from tests.support.buyers.order_requests import decide, requested
from tests.support.database.restores import lose_refunds
from tests.support.shops.stores import items
from tests.support.shops.users import member_of

pytestmark = pytest.mark.system

REFUNDS = {"path": "/v1/refunds", "method": "POST"}
MUG = (1, 16.5)
AGAIN, GOODWILL = "Refund the same amount again", "This is goodwill"


def php(*arguments, stdin=""):
    program = shutil.which("php")
    assert program, "PHP is not installed: run `make system-packages`"
    command = [program, "-n", *arguments]
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


@pytest.fixture
def ajax(merchant, staff, web, tmp_path):
    ZipFile(BytesIO(download(merchant, web))).extractall(tmp_path)

    def ajax(action, order, form, site=()):
        request = {
            "order": order,
            "form": {"action": action, **form},
            "home": staff.url,
            "environment": "production",
            "has_nonce": True,
            "is_manager": True,
            "timeout": 60,
            **dict(site),
        }
        scripts = Path(__file__).with_name("wordpress.php"), tmp_path / "sarvex/sarvex.php"
        return json.loads(php(*scripts, stdin=json.dumps(request)))

    return ajax


@pytest.fixture
def press(ajax):
    """Return a function that presses the button. Lines are (quantity, amount), by SKU or name.

    With `choose`, it selects the answers with these texts, which Sarvex must have offered before.
    """
    offered = {}

    def press(order, amount, *choose, site=(), form=(), **lines):
        rows = order["line_items"] + order["shipping_lines"] + order["fee_lines"]
        ids = {row.get("sku") or row.get("name", "shipping"): row["id"] for row in rows}
        entered = {
            ids[name]: {"quantity": n, "amount": money} for name, (n, money) in lines.items()
        }
        refunded = -sum(float(refund["total"]) for refund in order["refunds"])
        fields = {"amount": amount, "refunded": str(refunded), "lines": json.dumps(entered)}
        fields["answers"] = [offered[text] for text in choose]
        result = ajax("sarvex_refund", order, {**fields, "restock": "true", **dict(form)}, site)
        questions = result.get("questions", ())
        for question in questions:
            offered.update({text: answer for answer, text in question["choices"].items()})
        texts = (question["text"] for question in questions)
        return " ".join([f"{result['status']}:", result["message"], *texts])

    return press


def books(sale, stripe):
    """Sync, and return the amount paid back, the shop's refunds and its stock of mugs."""
    sale.sync()
    refunds = sorted(refund["total"] for refund in sale.in_shop()["refunds"])
    return stripe.summary(sale.merchant.account).amount_refunded, refunds, sale.staff.stock("MUG")


def test_every_file_is_valid_php(tmp_path):
    archive = plugin_archive(url="https://sarvex.invalid/it's\\", merchant_id="acme", key="key")
    ZipFile(BytesIO(archive)).extractall(tmp_path)

    assert {"sarvex.php", "config.php", "refund.js"} <= {path.name for path in tmp_path.glob("*/*")}
    for path in tmp_path.glob("sarvex/*.php"):
        php("-l", path)


@pytest.mark.parametrize(
    ("is_chosen", "status", "answer"),
    [
        (False, 200, "left to WordPress"),
        ("yes", 404, "left to WordPress"),
        ("yes", 200, {"keys": []}),
        ("yes", 500, {"code": "service_unavailable", "content": "The shop cannot reach Sarvex."}),
    ],
)
def test_serves_only_a_profile_that_is_chosen_and_exists(ajax, is_chosen, status, answer):
    site = {"sarvex_serves_profile": is_chosen, "profile": [status, '{"keys": []}']}

    assert ajax("profile", {}, {}, site) == answer


def test_an_update_moves_the_key_into_an_option(sale, ajax, press, web, tmp_path):
    def files_with_key():
        files = filter(Path.is_file, tmp_path.rglob("*"))
        return [path.name for path in files if b"svx_store_" in path.read_bytes()]

    ZipFile(BytesIO(released_download(sale.merchant, web))).extractall(tmp_path)
    assert "1.00 USD was refunded" in press(sale.in_shop(), "1")
    sale.sync()

    ZipFile(BytesIO(download(sale.merchant, web))).extractall(tmp_path)
    assert php(tmp_path / "sarvex/config.php") == ""
    assert "$2.00 was refunded" in press(sale.in_shop(), "2", form={"reason": "<b>Didn't</b> fit"})
    assert Order.objects.get(id=sale.id).operations.filter(handler_request__reason="Didn't fit")
    assert files_with_key() == ["sarvex_settings"]

    ajax("uninstall", {}, {})
    assert files_with_key() == []
    assert "has no key" in press(sale.in_shop(), "3")


def test_an_order_that_was_charged_twice_names_the_extra_payment(sale, ajax, press, stripe):
    extra = make_intent(stripe, sale.merchant, sale.merchant.operations()[0]["id"])
    sale.merchant.post_events(stripe)
    page = sale.in_shop()

    result = press(page, "16.50", MUG=MUG)

    assert re.match(f"needs_answers: .*The extra payment is {extra}", result)
    assert books(sale, stripe)[0] == 0
    assert "was refunded" in press(page, "16.50", "Refund the order's own payment too", MUG=MUG)
    sale.sync()
    sale.staff.rest("POST", f"{sale.route}/refunds", {"amount": "5.00", "api_refund": False})
    sale.sync()
    assert f"The extra payment is {extra}" in ajax("sarvex_status", sale.in_shop(), {})["html"]


def test_the_box_sends_the_amount_on_its_button(merchant, staff, ajax, stripe, woo):
    woo.add_product("SOFA", "2000.00", name="Sofa")
    sale = sell(merchant, staff, items(SOFA=1))
    staff.rest("POST", f"{sale.route}/refunds", {"amount": "1234.56", "api_refund": False})
    sale.sync()
    page = sale.in_shop()

    html = ajax("sarvex_status", page, {}, {"decimals": 0})["html"]
    assert "Send the $1 234.56 owed" in html
    button = dict(re.findall(r'data-(\w+)="(.*?)"', html))
    for action in ("sarvex_status", "sarvex_send_owed"):
        for site in ({"has_nonce": False}, {"is_manager": False}, {"home": f"{staff.url}/copy"}):
            assert ajax(action, page, button, site)["status"] == "rejected"

    assert ajax("sarvex_send_owed", page, button)["status"] == "refunded"
    assert books(sale, stripe)[:2] == (123456, ["-1234.56"])


@pytest.mark.parametrize("is_collected", [False, True])
def test_an_added_item_is_shown_and_does_not_block_refunds(
    more_goods, sale, ajax, press, stripe, is_collected
):
    sale.set_quantities(CAP=1)
    assert "from the buyer: <strong>$9.90" in ajax("sarvex_status", sale.in_shop(), {})["html"]
    if is_collected:
        member_of(sale.merchant, "manager").do(f"/orders/{sale.id}/store-payment", note="Cash")
        sale.set_quantities(MUG=2)
    else:
        refund_mug(sale)
    owed = 1650 if is_collected else 660
    assert f"${owed / 100:.2f} as refunded or removed" in press(sale.in_shop(), "22", TEE=(1, 22))
    html = ajax("sarvex_status", sale.in_shop(), {})["html"]
    ajax("sarvex_send_owed", sale.in_shop(), dict(re.findall(r'data-(\w+)="(.*?)"', html)))
    sale.sync()

    assert "$22.00 was refunded" in press(sale.in_shop(), "22", TEE=(1, 22))
    assert (books(sale, stripe)[0], sale.row.state) == (owed + 2200, "synced")


def test_refunds_the_size_that_staff_swapped_in(more_goods, merchant, staff, press, stripe):
    sale = sell(merchant, staff, items(**{"POLO-M": 1}))
    sale.set_quantities(POLO_M=0, POLO_L=1)

    assert "$22.00 was refunded" in press(sale.in_shop(), "22", **{"POLO-L": (1, 22)})
    assert books(sale, stripe)[:2] == (2200, ["-22.00"])


def test_repeated_clicks_refund_once_unless_staff_confirm_a_second(sale, press, stripe):
    page = sale.in_shop()
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda why: press(page, "16.50", MUG=MUG, form={"reason": why}), "aab"))
    assert "already had $16.50 back" in press(page, "16.50", MUG=MUG)
    assert books(sale, stripe) == (1650, ["-16.50"], 8)

    page = sale.in_shop()
    assert "out of date" in press(page, "16.50", MUG=MUG, form={"refunded": "0"})
    assert "already been refunded once" in press(page, "16.50", MUG=MUG)
    for status in ("refunded", "already_refunded"):
        assert press(page, "16.50", AGAIN, MUG=MUG).startswith(status)
    assert books(sale, stripe) == (3300, ["-16.50", "-16.50"], 9)
    assert "refunded 2 times" in press(sale.in_shop(), "16.50", AGAIN, MUG=MUG)


def test_a_timeout_records_nothing_until_the_provider_confirms(sale, press, stripe):
    page, account = sale.in_shop(), sale.merchant.account
    stripe.gate(account, account=account, **REFUNDS)

    assert press(page, "16.50", MUG=MUG, site={"timeout": 1}).startswith("unknown")
    stripe.waiting_at(account, at_least=1)
    assert "still in progress" in press(page, "5.50", shipping=(0, 5.5))
    assert books(sale, stripe) == (0, [], 7)

    stripe.open_gate(account)
    assert "refunded:" in press(page, "16.50", MUG=MUG)
    assert books(sale, stripe) == (1650, ["-16.50"], 8)


def test_an_unsent_refund_and_then_a_lost_response_refund_once(sale, press, stripe):
    page = sale.in_shop()
    for fault, status in (("rate_limited", "rejected"), ("drop_after", "unknown")):
        stripe.fault(fault, account=sale.merchant.account, **REFUNDS)
        assert press(page, "16.50", MUG=MUG).startswith(status)

    assert "refunded:" in press(page, "16.50", MUG=MUG)
    assert books(sale, stripe) == (1650, ["-16.50"], 8)


def test_a_pending_refund_can_be_repeated_only_after_it_fails(merchant, staff, press, stripe):
    sale = sell(merchant, staff, card="pm_card_pendingRefund")
    page = sale.in_shop()
    for outcome, recorded in (("failed", []), ("succeeded", ["-2.20"])):
        for _ in range(2):
            assert press(page, "2.20", MUG=(0, 2.2)).startswith("pending")
        [operation] = merchant.operations(status="indeterminate")
        stripe.end_refund(operation["reference"], outcome)
        merchant.post_events(stripe)
        assert books(sale, stripe)[1:] == (recorded, 7)
    assert sale.in_sarvex()["shipping_holds"] == []


def test_pays_the_amounts_that_staff_entered(sale, press, stripe, woo):
    assert "$2.20 was" in press(sale.in_shop(), "2.20", TEE=(0, 2.2))
    sale.sync()
    [line] = woo.refunds()[0]["line_items"]
    assert (line["sku"], line["quantity"], line["total"]) == ("TEE", 0, "-2.00")

    assert "$22.01 was" in press(sale.in_shop(), "22.01", MUG=(1, 16.506), shipping=(0, 5.5))
    assert books(sale, stripe) == (2421, ["-2.20", "-22.01"], 8)
    assert sale.in_sarvex()["shipping_holds"] == []

    assert "$52.79 was" in press(sale.in_shop(), "52.79", MUG=(2, 32.99), TEE=(1, 19.8))
    assert books(sale, stripe) == (7700, ["-2.20", "-22.01", "-52.79"], 10)
    assert (sale.in_shop()["status"], sale.row.state) == ("refunded", "synced")


def test_goodwill_on_a_line_is_not_paid_again_with_its_units(sale, press, stripe):
    assert press(sale.in_shop(), "25", MUG=(0, 5), TEE=(0, 20)).startswith("refunded")

    for index, total in ((1, 2700), (0, 4350)):  # only a line's last unit pays less
        sale.act("refund", line_items=[{"index": index, "quantity": 1}])
        assert stripe.summary(sale.merchant.account).amount_refunded == total
    assert press(sale.in_shop(), "11.50", MUG=(0, 11.5)).startswith("needs_answers")


def test_staff_confirm_goodwill_that_could_be_for_a_unit(sale, press, stripe):
    page = sale.in_shop()
    assert press(page, "22", TEE=(0, 22)).startswith("needs_answers")
    assert press(page, "16.50", GOODWILL, MUG=(0, 16.5)).startswith("needs_answers")
    assert press(page, "22", GOODWILL, TEE=(0, 22)).startswith("needs_answers")
    assert press(page, "22", GOODWILL, TEE=(0, 22)).startswith("refunded")
    assert sale.in_sarvex()["shipping_holds"] == []

    sale.act("ship")
    request = requested(sale.merchant, sale.id, 1, 1)
    assert "open return" in press(sale.in_shop(), "10", MUG=(0, 10))
    assert press(sale.in_shop(), "10", GOODWILL, MUG=(0, 10)).startswith("refunded")

    decide(sale.merchant, request, "accept")  # the tee has nothing left to refund
    assert books(sale, stripe) == (4850, ["-10.00", "-16.50", "-22.00"], 7)


@pytest.mark.sample("1 returned or lost-1 will not ship-1")
@pytest.mark.parametrize(
    ("answer", "other", "to_ship"),
    [("1 returned or lost", "1 will not ship", 1), ("1 will not ship", "1 returned or lost", 0)],
)
def test_staff_choose_the_unit_of_a_partly_shipped_line(
    sale, press, stripe, answer, other, to_ship
):
    sale.act("ship", line_items=[{"index": 0, "quantity": 2}])
    page = sale.in_shop()
    assert "partly shipped" in press(page, "16.50", MUG=MUG)

    stripe.fault("drop_after", account=sale.merchant.account, **REFUNDS)
    assert press(page, "16.50", answer, MUG=MUG).startswith("unknown")
    assert press(page, "16.50", other, MUG=MUG).startswith("rejected")
    assert "refunded:" in press(page, "16.50", answer, MUG=MUG)

    assert books(sale, stripe) == (1650, ["-16.50"], 8)
    assert units_of(Order.objects.get(id=sale.id))[0].to_ship == to_ship


def test_a_partly_shipped_line_refunds_the_returned_unit(sale, press):
    sale.act("ship", line_items=[{"index": 0, "quantity": 2}])
    assert "partly shipped" in press(sale.in_shop(), "16.50", MUG=MUG)

    requested(sale.merchant, sale.id, 1)
    assert press(sale.in_shop(), "16.50", MUG=MUG).startswith("refunded")

    order = Order.objects.get(id=sale.id)
    assert (units_of(order)[0].to_ship, is_open(order.requests.get())) == (1, False)


def test_an_answer_is_rejected_once_its_unit_has_shipped(sale, press):
    sale.act("ship", line_items=[{"index": 0, "quantity": 2}])
    press(sale.in_shop(), "16.50", MUG=MUG)
    sale.act("ship")

    assert "as not shipped" in press(sale.in_shop(), "16.50", "1 will not ship", MUG=MUG)


def test_staff_confirm_that_an_uncaptured_amount_was_not_for_the_unit(
    merchant, staff, press, stripe
):
    sale = sell(merchant, staff, capture="manual", role="merchant")
    assert "not been captured" in press(sale.in_shop(), "16.50", MUG=MUG)
    sale.act("capture", amount=5500)
    page = sale.in_shop()

    assert "$22.00 was not captured" in press(page, "16.50", MUG=MUG)
    assert press(page, "16.50", "That money was for something else", MUG=MUG).startswith("refunded")
    assert books(sale, stripe) == (1650, ["-16.50", "-22.00"], 8)


def test_a_line_that_was_not_captured_is_not_refunded(merchant, staff, press, stripe):
    sale = sell(merchant, staff, capture="manual", role="merchant")
    sale.act("capture", line_items=[{"index": 0, "quantity": 3}], shipping_amount=0)
    page = sale.in_shop()

    assert "0 of Black tee" in press(page, "22", TEE=(1, 22))
    assert "$0.00 of Black tee" in press(page, "22", TEE=(0, 22))
    assert "$0.00 of the shipping" in press(page, "5.50", shipping=(0, 5.5))
    assert press(page, "49.50", MUG=(3, 49.5)).startswith("refunded")
    assert books(sale, stripe) == (4950, ["-27.50", "-49.50"], 10)


def test_a_fee_is_refunded_once_even_after_erasure(merchant, staff, press, stripe, woo):
    woo.add_fee("Wrap", "4.00")
    sale = sell(merchant, staff)
    erase(merchant.id, "--email", sale.in_shop()["billing"]["email"], "--force", "--yes")

    for status in ("refunded", "already_refunded"):
        assert press(sale.in_shop(), "4.40", Wrap=(0, 4.4)).startswith(status)
    sale.sync()
    assert [fee["total"] for fee in woo.refunds()[0]["fee_lines"]] == ["-4.00"]

    assert "$0.00 of Wrap" in press(sale.in_shop(), "20.90", MUG=MUG, Wrap=(0, 4.4))
    assert press(sale.in_shop(), "22", MUG=MUG, shipping=(0, 5.5)).startswith("refunded")
    assert books(sale, stripe) == (2640, ["-22.00", "-4.40"], 8)


@pytest.mark.parametrize("is_recorded", [False, True])
def test_a_refund_that_a_restore_lost_is_paid_and_recorded_once(sale, press, stripe, is_recorded):
    page, row = sale.in_shop(), StoreOrder.objects.filter(order=sale.id)
    backup = row.values().get()
    assert press(page, "16.50", MUG=MUG).startswith("refunded")
    if is_recorded:
        sale.sync()
    keys = Order.objects.get(id=sale.id).operations.values_list("idempotency_key", flat=True)
    replay_cache.evict(merchant=sale.merchant.id, keys=keys)
    lose_refunds(sale.merchant, sale.id)
    row.update(**backup)
    paused = Merchant.objects.filter(id=sale.merchant.id)
    since = timezone.now() - timedelta(minutes=5)
    paused.update(restored_since=since, compared_until=since, closed_at=since)

    page = sale.in_shop()
    assert not press(page, "16.50", MUG=MUG, form={"reason": "b"}).startswith("refunded")
    list(reconcile_merchant(paused.get(), actor="system:test"))
    if is_recorded:
        assert "refunded once" in press(page, "16.50", MUG=MUG)
        assert "assign it" in press(page, "16.50", AGAIN, MUG=MUG)
        sale.act("assign", line_items=[{"index": 0, "quantity": 1}], restock=True)
    else:
        assert "already had $16.50" in press(page, "16.50", MUG=MUG, form={"reason": "b"})
        assert press(page, "16.50", MUG=MUG).startswith("refunded")

    assert books(sale, stripe) == (1650, ["-16.50"], 8)
    holds = [hold["code"] for hold in sale.in_sarvex()["shipping_holds"]]
    assert (sale.row.state, holds) == ("synced", ["restored"])
    assert not any("stock" in note and "Sarvex" in note for note in sale.notes())


def test_a_negative_fee_lowers_what_a_unit_refunds(merchant, staff, press, woo):
    woo.add_fee("Loyalty", "-10.00")
    page = sell(merchant, staff, items(MUG=2)).in_shop()

    assert "paid $11.00 for 1 × Blue mug" in press(page, "16.50", MUG=MUG)
    credit = page["line_items"][0] | {"id": 999, "product_id": 0, "sku": "", "name": "Credit"}
    with_line = page | {"line_items": [*page["line_items"], credit]}
    assert "paid $11.00" in press(with_line, "15.50", MUG=MUG, Credit=(1, -1))
    assert press(page, "11", MUG=MUG, Loyalty=(0, -5.5)).startswith("refunded")


def test_explains_each_rejection(sale, press, stripe):
    page = sale.in_shop()
    added = page["line_items"][0] | {"id": 999, "product_id": 999, "sku": "HAT"}
    Order.objects.filter(id=sale.id).update(livemode=True)

    for text, result in {
        "has expired": press(page, "1", site={"has_nonce": False}),
        "You cannot": press(page, "1", site={"is_manager": False}),
        "not to this site": press(page, "1", site={"home": f"{sale.staff.url}/staging"}),
        "only refund test": press(page, "1", site={"environment": "staging"}),
        "no such order": press(page | {"id": 999}, "1"),
        "above zero": press(page, "0", MUG=MUG),
        "at most": press(page, "77.01"),
        "paid in USD": press(page, "1.005"),
        "3 of Blue mug": press(page, "1", MUG=(4, 1)),
        "$22.00 of Black tee": press(page, "23", TEE=(0, 23)),
        "not paid through": press(page | {"line_items": [added]}, "1", HAT=(1, 1)),
        "$5.00 as refunded": press(page | {"refunds": [{"total": "-5"}]}, "5"),
        "$22.00 as refunded or removed": press(page | {"total": "55"}, "5"),
    }.items():
        assert result.startswith("rejected"), result
        assert text in result
    Order.objects.filter(id=sale.id).update(livemode=False)
    assert stripe.summary(sale.merchant.account).refunds == 0

    sale.merchant.refund_in_dashboard(stripe, sale.id, 500)
    assert "already had $5.00 back" in press(page, "5")


def test_a_payment_made_another_way_stops_only_its_repeat(sale, press, stripe):
    manager = member_of(sale.merchant, "manager")
    manager.do(f"/orders/{sale.id}/paid-another-way", unshipped_0="1", note="Cash")
    assert press(sale.in_shop(), "22.00", TEE=(1, 22)).startswith("refunded")
    sale.sync()

    assert "$16.50 back another way" in press(sale.in_shop(), "16.50", MUG=MUG)
    assert books(sale, stripe)[0] == 2200
    press(sale.in_shop(), "16.50", "This refund is in addition", MUG=MUG)
    assert books(sale, stripe)[0] == 3850


def test_asks_before_it_refunds_a_replaced_item(sale, press, stripe):
    sale.act("ship")
    sale.act("ship", replaces=f"shp_{sale.id}_1")

    assert "already been sent a replacement" in press(sale.in_shop(), "16.50", MUG=MUG)
    assert books(sale, stripe)[0] == 0
    assert press(sale.in_shop(), "16.50", "Refund it as well", MUG=MUG).startswith("refunded")


def test_staff_are_not_told_to_refund_a_dearer_swap_at_the_old_price(woo, sale, press):
    woo.add_product("HOODIE", "30.00", name="Hoodie")
    sale.set_quantities(TEE=0, HOODIE=1)

    assert "Refund manually" in press(sale.in_shop(), "33.00", HOODIE=(1, 33))
