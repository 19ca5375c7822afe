"""A payout that resembles an earlier one waits for a manager's approval."""

from datetime import timedelta
from functools import partial

import pytest
from django.utils import timezone

from orders.models import Beneficiary, OrphanPayout, Payout
from sarvex_sdk import UnfinishedError
from tests.clients.wires import connect as connect_client
from tests.orders.ui.spending.pages import BASE
from tests.support.database.threads import at_once
from tests.support.shops.users import member_of
from tests.support.spending.confirmations import decide, decide_newest, intents
from tests.support.spending.payouts import connect, new_payee

pytestmark = pytest.mark.slow

WAITS = "approval_required"


def outcome(response):
    return response.json().get("code") or response.json()["status"]


def transfers(shop):
    return len(connect(shop).transfers())


@pytest.mark.fast
def test_three_spellings_of_an_invoice_are_one_transfer(acme):
    payee = new_payee(acme)

    responses = [*map(payee.pay, ["INV-1001", "1001", "Invoice INV-1001", "INV-1002"])]

    assert [*map(outcome, responses)] == ["succeeded", WAITS, WAITS, "succeeded"]
    assert responses[0].json()["payout_id"] in responses[1].json()["detail"]
    assert (transfers(acme), payee.spent_and_held()) == (2, (5000, 0))


@pytest.mark.sample("Rent January 2027-Rent Jan 2027-Rent February 2027")
@pytest.mark.parametrize(
    ("first", "again", "following"),
    [
        ("Rechnung 1029", "RE-1029", "RE-1030"),
        ("INV-1036 January", "INV-1036 Jan", "INV-1037 January"),
        ("INV-1050", "INV-1050 of 2027-01-05", "INV-1051"),
        ("2027-001", "Beleg 2027-001 vom 5.1.2027", "2027-002"),
        ("Rent January 2027", "Rent Jan 2027", "Rent February 2027"),
    ],
)
def test_a_reworded_invoice_waits_and_the_next_one_does_not(acme, first, again, following):
    responses = map(new_payee(acme).pay, [first, again, following])

    assert [*map(outcome, responses)] == ["succeeded", WAITS, "succeeded"]
    assert transfers(acme) == 2


@pytest.mark.fast
def test_is_paid_once_after_approval_and_never_after_rejection(acme):
    payee = new_payee(acme)
    payee.pay("INV-1001")
    for reference, decision in (("1001", "reject"), ("INV-1001 part 2", "approve")):
        payee.pay(reference, key=decision)
        decide_newest(acme, decision)
        payee.pay(reference, key=decision)

    assert outcome(payee.pay("INV-1001 part 2")) == "payout_reference_used"
    assert [payout["reference"] for payout in payee.payouts()] == ["INV-1001", "INV-1001 part 2"]
    assert transfers(acme) == 2


def test_the_python_client_says_why_it_waits_and_resumes(acme):
    payee, client = new_payee(acme), connect_client(acme, "agent", deadline=1)
    first = payee.pay("INV-1001").json()["payout_id"]
    body = {"beneficiary": payee.beneficiary, "amount": 2500, "reference": "1001"}

    with pytest.raises(UnfinishedError, match=f"{first}.* A manager can approve") as caught:
        client.request("POST", f"mandates/{payee.mandate}/executions", body, reference="bill")
    decide_newest(acme, "approve")

    assert (caught.value.resume(deadline=0).status, transfers(acme)) == ("succeeded", 2)


def test_shows_the_approver_the_earlier_payout(acme):
    payee = new_payee(acme)
    first = payee.pay("<b>INV-1001").json()["payout_id"]
    intent = payee.pay("1001").json()["confirmation_intent_id"]

    page = member_of(acme, "manager").see(f"{BASE}/approvals/{intent}")

    assert f'href="{BASE}/payouts/{first}"' in page
    assert "“&lt;b&gt;INV-1001” (25.00 USD to Northwind Printing)" in page


def test_is_not_covered_by_an_approval_from_before_the_earlier_payout(acme):
    payee = new_payee(acme, approval_above=0)
    for reference in ("INV-1001", "1001"):
        decide(acme, payee.pay(reference).json()["confirmation_intent_id"], "approve")

    assert [outcome(payee.pay(each)) for each in ("INV-1001", "1001")] == ["succeeded", WAITS]
    assert intents(acme)[0]["body"]["resembles"] == [payee.payouts()[0]["id"]]


def test_waits_across_keys_mandates_and_a_suppliers_accounts(acme):
    payee, account = new_payee(acme), connect(acme).create_account
    others = [payee.under_another_mandate(), payee.saved_again()]
    others += [payee.saved_again(destination=account()) for _ in range(3)]
    spellings = ("1001", "Invoice 1001", "No. 01001", "Bill 1001", "Ref 1001")

    for number in "123":
        responses = at_once(
            partial(payee.pay, f"INV-{number}1001", role="merchant"),
            *(
                partial(other.pay, spelling.replace("1001", f"{number}1001"))
                for other, spelling in zip(others, spellings, strict=True)
            ),
        )

        assert sorted(map(outcome, responses)) == [WAITS] * 5 + ["succeeded"]
    assert transfers(acme) == 3


@pytest.mark.extended
def test_waits_for_another_amount_only_under_the_same_reference(acme):
    payee = new_payee(acme)
    payee.pay("INV-1001")

    assert outcome(payee.pay("inv 1001", amount=2600)) == WAITS
    assert outcome(payee.pay("1001", amount=2975)) == WAITS
    assert outcome(payee.pay("INV-1001 late fee", amount=100)) == "succeeded"


def test_ignores_other_suppliers_and_old_or_reversed_payouts(acme, rival):
    payee = new_payee(acme)
    caterer = payee.saved_again(destination=connect(acme).create_account(), name="Fine Catering")
    payee.pay("INV-1001")
    assert outcome(caterer.pay("1001")) == outcome(new_payee(rival).pay("1001")) == "succeeded"
    Payout.objects.filter(merchant=acme.id).update(created_at=timezone.now() - timedelta(days=181))
    reference = payee.pay("1001").json()["payout_id"]
    connect(acme).reverse(Payout.objects.get(id=reference).provider_reference)
    acme.deliver_events()

    assert outcome(payee.pay("1001 reissued")) == "succeeded"


def test_waits_if_the_earlier_payout_was_lost_in_a_restore(acme):
    payee = new_payee(acme)
    OrphanPayout.objects.create(
        merchant_id=acme.id,
        handler="stripe",
        provider_reference="tr_lost",
        destination=Beneficiary.objects.get(id=payee.beneficiary).destination,
        reference="INV-1001",
        amount=2500,
        currency="usd",
        found_at=timezone.now(),
    )

    intent = payee.pay("1001").json()["confirmation_intent_id"]

    assert "tr_lost" in member_of(acme, "manager").see(f"{BASE}/approvals/{intent}")
    assert outcome(payee.pay("1002")) == "succeeded"
