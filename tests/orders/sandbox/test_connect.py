"""Connected accounts, onboarding and transfers."""

from __future__ import annotations

import pytest
import requests
import stripe

from tests.orders.sandbox.server import RETURN_URL, error_of

REFRESH_URL = "https://shop.example/refresh"


@pytest.fixture
def connect(control, stripe_account):
    return control.connect(stripe_account.key)


def new_account(stripe_account, **params):
    capabilities = {"transfers": {"requested": True}}
    return stripe_account.post(
        "accounts", **{"type": "express", "capabilities": capabilities, **params}
    )


def new_link(stripe_account, account):
    urls = {"return_url": RETURN_URL, "refresh_url": REFRESH_URL}
    return stripe_account.post("account_links", account=account, type="account_onboarding", **urls)[
        "url"
    ]


def transfer(stripe_account, destination, **params):
    return stripe_account.post(
        "transfers", **{"amount": 900, "currency": "usd", "destination": destination, **params}
    )


def submit(url, result):
    return requests.post(url, {"result": result}, allow_redirects=False, timeout=30)


def test_onboarding_page_activates_transfers(stripe_account, connect):
    account = new_account(stripe_account, email="<b>@example.com", metadata={"operation": "op_1"})
    assert (account["capabilities"], account["details_submitted"]) == (
        {"transfers": "inactive"},
        False,
    )
    url = new_link(stripe_account, account["id"])
    assert "&lt;b&gt;@example.com" in requests.get(url, timeout=30).text

    assert submit(url, "complete").headers["Location"] == RETURN_URL

    [onboarded] = stripe_account.get("accounts")["data"]
    assert onboarded == stripe_account.get(f"accounts/{account['id']}")
    assert onboarded["capabilities"] == {"transfers": "active"}
    assert onboarded["metadata"] == {"operation": "op_1"}
    assert onboarded["requirements"]["currently_due"] == []
    [event] = stripe_account.get("events")["data"]
    assert (event["type"], event["account"]) == ("account.updated", account["id"])


def test_used_and_expired_links_lead_to_the_refresh_url(stripe_account, control):
    account = new_account(stripe_account)["id"]
    used, expired = new_link(stripe_account, account), new_link(stripe_account, account)
    assert submit(used, "other").status_code == 400
    assert submit(used + "0", "complete").status_code == 404
    assert submit(used, "later").headers["Location"] == RETURN_URL
    assert submit(used, "complete").headers["Location"] == REFRESH_URL
    control.shift_clock(300)
    assert submit(expired, "complete").headers["Location"] == REFRESH_URL
    assert stripe_account.get(f"accounts/{account}")["capabilities"] == {"transfers": "inactive"}


@pytest.mark.parametrize(
    "params",
    [
        {"country": "USA"},
        {"email": "ada"},
        {"type": "gold"},
        {"controller": {"losses": {"payments": "application"}}},
        {"capabilities": {"flying": {"requested": True}}},
    ],
)
def test_invalid_account_is_not_created(stripe_account, connect, params):
    error_of(400, new_account, stripe_account, **params)
    assert connect.accounts() == []


def test_accounts_of_other_platforms_are_invisible(stripe_account, rival, connect):
    account = connect.create_account()
    assert error_of(403, rival.get, f"accounts/{account}")["code"] == "account_invalid"
    assert error_of(400, new_link, rival, account)["code"] == "resource_missing"
    error = error_of(400, transfer, rival, account)
    assert (error["code"], error["param"]) == ("resource_missing", "destination")


def test_transfer_needs_the_capability_and_a_balance(stripe_account, connect):
    account = connect.create_account(onboarded=False)
    assert "capabilities" in error_of(400, transfer, stripe_account, account)["code"]
    connect.finish_onboarding(account)
    paid = transfer(stripe_account, account)
    connect.configure(insufficient_balance=True)
    assert error_of(400, transfer, stripe_account, account)["code"] == "balance_insufficient"
    connect.restrict(account)
    assert "capabilities" in error_of(400, transfer, stripe_account, account)["code"]
    assert connect.transfers() == [paid]


def test_transfers_are_listed_by_group_destination_and_time(stripe_account, connect, control):
    ada, bob = connect.create_account(), connect.create_account()
    first = transfer(stripe_account, ada, transfer_group="op_1")
    now = control.shift_clock(60)
    second = transfer(stripe_account, bob, transfer_group="op_2")

    assert stripe_account.get("transfers", transfer_group="op_1")["data"] == [first]
    assert stripe_account.get("transfers", destination=bob)["data"] == [second]
    assert stripe_account.get("transfers", created={"gte": now})["data"] == [second]


def test_lost_response_is_replayed_under_its_key(stripe_account, connect):
    account = connect.create_account()
    connect.fault("drop_after", kind="payout")
    with pytest.raises(stripe.APIConnectionError):
        transfer(stripe_account, account, idempotency_key="once")

    assert [transfer(stripe_account, account, idempotency_key="once")] == connect.transfers()


def test_reversals_return_at_most_the_amount(stripe_account, connect):
    transfer_id = transfer(stripe_account, connect.create_account())["id"]
    path = f"transfers/{transfer_id}"
    connect.reverse(transfer_id, 300)
    assert (stripe_account.get(path)["amount_reversed"], stripe_account.get(path)["reversed"]) == (
        300,
        False,
    )
    error_of(400, stripe_account.post, f"{path}/reversals", amount=601)

    assert stripe_account.post(f"{path}/reversals")["amount"] == 600

    error_of(400, stripe_account.post, f"{path}/reversals")
    assert stripe_account.get(path)["reversed"]
    assert stripe_account.get(path)["reversals"] == stripe_account.get(f"{path}/reversals")
    entries = stripe_account.get("balance_transactions", source=transfer_id)["data"]
    assert [entry["amount"] for entry in entries] == [600, 300, -900]
    assert stripe_account.event_types()[1:] == ["transfer.created", *["transfer.reversed"] * 2]


def test_control_calls_bypass_faults_and_the_request_log(connect):
    connect.fault("error_before", times=None)
    account = connect.create_account()
    for _ in range(101):
        connect.request("POST", "transfers", amount=1, currency="usd", destination=account)

    assert len({transfer["id"] for transfer in connect.transfers()}) == 101
    assert connect.requests() == []
