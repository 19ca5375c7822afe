"""Sending a receipt, in both UIs."""

from __future__ import annotations

import re

import pytest

from orders.models import Mail
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.servers import MailServer
from tests.orders.mails.test_send import deliver
from tests.orders.mails.test_send import only_on_request as only_on_request
from tests.orders.ui.sites import SITES, Site
from tests.support.shops.shop import Shop
from tests.support.shops.users import SignedInUser

BUYER = "b@example.com"


def pages(user: SignedInUser, order_id: str) -> tuple[str, str]:
    """Return the paths of an order's page and its receipt form."""
    if user.actor.startswith("staff:"):
        return f"/admin/purchases/{order_id}/", f"/admin/purchases/{order_id}/receipt/"
    return f"/orders/{order_id}", f"/orders/{order_id}/receipt"


@pytest.mark.parametrize("site", SITES, ids=lambda site: site.name)
class TestAReceipt:
    @pytest.mark.sample("back office")
    def test_is_sent_to_the_buyer_once(self, acme: Shop, mails: MailServer, site: Site) -> None:
        user, order_id = site.actor_at(acme), acme.bought(buyer={"email": BUYER})
        order, receipt = pages(user, order_id)
        assert "Send receipt" in user.see(order)

        form = user.opens(receipt, recipient=BUYER)
        form.send(), form.send()
        deliver()

        assert [mail["To"] for mail in mails.received] == [BUYER]
        assert f"Receipt sent to {BUYER}" in user.see(order)

    def test_is_unavailable_without_a_mail_server(self, acme: Shop, site: Site) -> None:
        user, order_id = site.actor_at(acme), acme.bought(buyer={"email": BUYER})
        order, receipt = pages(user, order_id)

        assert not re.search("send (a )?receipt", user.see(order), re.IGNORECASE)
        assert "Email is not configured." in user.see(receipt)
        assert not Mail.objects.filter(merchant=acme.id).exists()

    @pytest.mark.extended
    def test_cannot_be_sent_by_a_read_only_user(
        self, acme: Shop, mails: MailServer, site: Site
    ) -> None:
        reader, order_id = site.reader_at(acme), acme.bought()
        order, receipt = pages(reader, order_id)

        assert "send a receipt for this." in reader.see(order)
        reader.see(receipt, status=403)
