"""The real shop's restore tests, against the simulator."""

import pytest
from django.core.management import call_command

from orders.models import OrphanCharge
from tests.orders.api.woocommerce.conftest import merchant, staff  # noqa: F401
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.orders.revocations.conftest import Backup
from tests.real_shop.sales import sell
from tests.real_shop.test_restore import (  # noqa: F401
    test_a_lost_order_is_rebuilt_from_its_copy,
    test_a_trashed_copy_is_not_written_again,
    test_an_earlier_order_stays_with_the_packers,
    test_an_edited_copy_asks_only_for_the_difference,
    test_its_parcel_and_refund_are_not_repeated,
)
from tests.support.database.restores import after_restore

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("number", ["", "A  2"])  # the payment's description drops a space
def test_only_an_order_without_the_merchants_number_gets_its_first_copy(merchant, staff, number):  # noqa: F811
    backup = Backup()
    merchant.bought(metadata={"merchant_order_id": number} if number else {})

    backup.recover()
    call_command("sync_stores", merchant.id)

    assert [copy["status"] for copy in staff.rest("GET", "orders")] == ["on-hold"] * (not number)


def test_a_payment_without_the_order_id_gets_it_from_its_copy(merchant, staff):  # noqa: F811
    backup = Backup()
    sale = sell(merchant, staff)
    before = sale.in_sarvex()
    backup.restore()
    reconciled(merchant)
    OrphanCharge.objects.update(planned_order_id="", shop_order_digits="")  # as in Adyen's reports

    after_restore()
    sale.sync()

    assert sale.in_sarvex()["line_items"] == before["line_items"]
    assert len(staff.rest("GET", "orders")) == 1
