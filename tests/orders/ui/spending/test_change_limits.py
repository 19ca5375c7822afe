"""Changing a mandate's limits on the merchant's pages."""

import pytest

from tests.orders.ui.spending.pages import BASE, text
from tests.support.spending.confirmations import approved
from tests.support.spending.mandates import new_mandate, read_mandate, set_limits


def form_of(manager, mandate, **fields):
    return manager.opens(f"{BASE}/mandates/{mandate}/change", **fields)


def test_each_version_is_in_the_history(acme, manager):
    mandate = new_mandate(acme, max_per_month=10000, max_purchases=3)
    form = form_of(manager, mandate, max_per_month="50", max_purchases="", approval_above="0")

    form.send()
    history = text(form.send().text).partition("History")[2]

    assert history.count("Limits changed") == 1
    for entry in (
        "Per month: 100.00 USD → 50.00 USD",
        "Number of purchases: 3 → No limit",
        "Approval needed above: Never → 0.00 USD",
        "Created Per month: 100.00 USD",
    ):
        assert entry in history


def test_a_stale_form_does_not_undo_another_change(acme, manager):
    mandate = new_mandate(acme, max_per_day=1000, max_per_week=5000, max_total=10000)
    other_limit = form_of(manager, mandate, max_per_day="5")
    same_limit = form_of(manager, mandate, max_total="80")
    set_limits(acme, mandate, max_per_week=2000, max_total=3000)

    def limits():
        return [limit["limit"] for limit in read_mandate(acme, mandate)["limits"]]

    other_limit.send()
    assert "changed while this form was open" in same_limit.send().text
    assert limits() == [3000, 2000, 500]
    same_limit.send()
    assert limits() == [8000, 2000, 500]


@pytest.mark.extended
def test_a_stale_replacement_does_not_undo_a_change(acme, manager):
    mandate = new_mandate(acme, max_total=10000)
    form = manager.opens(f"{BASE}/mandates/{mandate}/replace", agent="default", currency="usd")
    set_limits(acme, mandate, max_total=3000)

    assert "changed while this form was open" in form.send().text
    assert read_mandate(acme, mandate)["status"] == "active"


def test_an_approval_shows_before_and_after(acme, manager):
    mandate, body = new_mandate(acme, max_total=700), {"max_total": None}
    header = approved(acme, "change_mandate", subject=mandate, body=body)
    path = f"{BASE}/approvals/{header['Confirmation-Intent-ID']}"
    assert "In total 7.00 USD → No limit" in text(manager.see(path))

    assert set_limits(acme, mandate, headers=header, **body).status == 200

    assert "In total 7.00 USD → No limit" in text(manager.see(path))
