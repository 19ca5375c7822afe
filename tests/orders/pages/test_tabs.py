"""A merchant sees no empty work queue or spending tab, except the one that is open."""

import re

import pytest

from tests.support.shops.users import member_of
from tests.support.spending.confirmations import new_intent


def tabs(user, path):
    """Return the labels of the visible tabs, and those under More."""
    nav = user.see(f"/orders/{path}").partition('<nav class="tabs')[2].partition("</nav>")[0]
    visible, _, more = nav.partition("<details>")
    return tuple(re.findall(r"<a [^>]*>([^<]*?) ?<", part) for part in (visible, more))


@pytest.mark.extended
def test_work_queues(acme):
    viewer = member_of(acme, "viewer")
    acme.bought()

    assert tabs(viewer, "") == (["To ship", "All"], [])
    assert tabs(viewer, "?queue=disputed") == (["To ship", "Disputed", "All"], [])


def test_spending(acme, rival):
    manager = member_of(acme, "manager")
    new_intent(
        rival, "create_mandate", body={"agent": "default", "currency": "usd", "max_total": 1}
    )

    assert tabs(manager, "spending/mandates") == (["Mandates"], ["Cards", "Beneficiaries"])
    assert tabs(manager, "spending/cards") == (["Mandates", "Cards"], ["Beneficiaries"])
    assert tabs(member_of(rival, "viewer"), "spending/mandates") == (["Mandates", "Approvals"], [])


def test_the_store_shows_its_empty_tabs(acme):
    labels = ["Overview", "Products", "Shipping", "Tax rates", "Discount codes"]

    assert tabs(member_of(acme, "manager"), "store") == (labels, [])
