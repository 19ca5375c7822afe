"""Shop Pay's probes agree with its simulator, and notice each reversed assumption."""

import pytest

from orders.merchants.credentials import save_credentials
from tests.orders.management.probes.probing import Reversal, probe
from tests.orders.management.probes.test_paypal import option
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(stripe):
    return open_shop("acme", handlers=("shop_pay",))


def capture_manually(shop):
    shop.provider().configure(capture_mode="manual")
    save_credentials(merchant_id=shop.id, handler="shop_pay", values=shop.provider().credentials())


def test_one_token_is_enough_with_automatic_capture(shop):
    report = probe(shop, f"--token={shop.token(amount=1000)}")

    assert report.unconfirmed == dict.fromkeys(("void", "capture"), "not enabled"), report.output
    assert len(shop.provider().payments()) == 1


@pytest.mark.extended
def test_all_agree_with_manual_capture(shop):
    capture_manually(shop)

    report = probe(shop)

    assert report.unconfirmed == {}, report.output
    assert all(result["request_id"] for result in report.row.results if result["has_check"])


def test_a_live_shop_is_noticed_and_keeps_no_money(shop):
    capture_manually(shop)
    shop.provider().configure(test_mode=False)

    assert probe(shop).verdicts["order_mode"] == "differs"
    assert all(paid.captured == paid.refunded for paid in shop.provider().payments())


@pytest.mark.extended
@pytest.mark.parametrize("only", [[], ["--only=charge"]], ids=["all", "charge"])
@pytest.mark.parametrize("is_manual", [False, True], ids=["automatic", "manual"])
def test_a_real_payment_is_the_last_one_and_is_returned(shop, is_manual, only):
    if is_manual:
        capture_manually(shop)
    shop.provider().configure(test_mode=False)

    for report in (probe(shop, *only), probe(shop, "--resume", *only)):
        kinds = ("charge", "capture", "void", "refund")
        sent = [kind for kind in kinds for _ in shop.provider().requests(kind=kind)]
        assert sent == ["charge", "void" if is_manual else "refund"]
        assert "was a real payment. It has been returned." in report.error


def test_a_lost_refund_of_a_real_payment_is_reported_and_not_resent(shop):
    shop.provider().configure(test_mode=False)
    shop.provider().fault("drop_before", kind="refund")
    probe(shop, "--only=charge")

    report = probe(shop, "--resume")

    assert "Its return is not confirmed" in report.error
    assert len(shop.provider().requests(kind="refund")) == 1


def denied(name, field):
    return Reversal(name, prepare=option(denied_fields=[field]), verdict="not enabled")


REVERSALS = [
    denied("scopes", "orderUpdate"),
    denied("dispute_list", "disputes"),
    denied("balance_list", "shopifyPaymentsAccount"),
    Reversal("order_name", prepare=option(keeps_order_names=False)),
    Reversal("order_name", "mutation Submit", request=(r"(op_\w+)-\w+", r"\1")),
    Reversal("submission_key", "mutation Submit", response=("IDEMPOTENCY_KEY", "SESSION")),
    Reversal("refund_key", "mutation Refund", response=("idempotency", "request")),
    Reversal("capture", "mutation Capture", request=(r"9\.00", "8.00"), prepare=capture_manually),
    Reversal("fees", "query Balance", response=('"fee":{"amount":"', r"\g<0>-")),
]


@pytest.mark.sample("scopes", "dispute_list")
@pytest.mark.parametrize("reversal", REVERSALS, ids=str)
def test_notices_a_reversed_assumption(shop, reversal):
    reversal.assert_noticed(shop)
