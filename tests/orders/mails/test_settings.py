"""Email settings and seller details, in the merchant UI, the command and the back office."""

import pytest

from orders.models import Merchant
from tests.orders.merchants.test_set_merchant import run_set_merchant
from tests.support.shops.users import member_of, staff_of

pytestmark = pytest.mark.slow

ADDRESS = "Acme <Ltd>\n1 High Street\nLondon"


def stored(shop):
    fields = ("sends_updates", "notifies_new_orders", "seller_address", "tax_number")
    return Merchant.objects.values_list(*fields).get(id=shop.id)


@pytest.mark.extended
def test_a_manager_changes_the_settings_and_a_viewer_reads_them(acme):
    manager, viewer = member_of(acme, "manager"), member_of(acme, "viewer")
    seller = {"seller_address": ADDRESS.replace("\n", "\r\n"), "tax_number": "GB 123"}
    switches = {"buyer_updates": "off", "new_order_emails": "on"}

    assert viewer.send("/orders/settings/emails", switches).status_code == 403
    manager.send("/orders/settings/emails", switches)
    manager.send("/orders/settings/receipts", {"receipts": "manual", **seller})
    manager.send("/orders/settings/receipts", {"receipts": "automatic"})
    bad = manager.send("/orders/settings/receipts", {"receipts": "manual", "tax_number": "1\n2"})

    assert bad.status_code == 400
    assert stored(acme) == (False, True, ADDRESS, "GB 123")
    assert "Acme &lt;Ltd&gt;<br>1 High Street" in viewer.see("/orders/settings")


def test_the_command_sets_and_clears_the_settings(acme):
    options = ("--buyer-updates=off", "--new-order-emails=on", "--tax-number=GB 123")
    run_set_merchant(acme.id, *options, f"--seller-address={ADDRESS}")
    assert "single line" in run_set_merchant(acme.id, "--tax-number=1\n2")
    assert "control characters" in run_set_merchant(acme.id, "--seller-address=a\0b")
    assert stored(acme) == (False, True, ADDRESS, "GB 123")

    run_set_merchant(acme.id, "--buyer-updates=on", "--seller-address=", "--tax-number=")
    assert stored(acme) == (True, True, "", "")


def test_staff_change_the_settings_in_the_back_office(acme):
    support, page = staff_of("support"), f"/admin/orders/merchant/{acme.id}"

    switches = {"receipts": "automatic", "buyer_updates": "off", "new_order_emails": "off"}
    support.do(f"{page}/emails/", tax_number="GB 123", **switches)

    assert stored(acme) == (False, False, "", "GB 123")
    assert "GB 123" in support.see(f"{page}/")
