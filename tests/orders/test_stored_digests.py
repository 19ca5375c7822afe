"""Keys and digests that earlier releases have stored. These values must never change."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
from django.http import HttpRequest

from orders.api.buyer.order_requests import request_view
from orders.base.digests import digest_of
from orders.models import Order
from orders.order_requests.create_request import NewRequest
from orders.refunds.refund_from_store import StoreRefund, refund_key
from orders.stores import compare
from orders.stores.records import (
    HoldStatus,
    ItemsUpdate,
    Refund,
    RefundPart,
    Removal,
    StoredOrder,
    StoredParcel,
    StoredStatus,
)

pytestmark = pytest.mark.fast

ORDER = Order(id="0123456789abcdef01234567", merchant_id="acme")
ADDRESS = {"line1": "1 Rue de l'Église", "city": "Saint-Étienne", "postal_code": "42000"}
COPY = StoredOrder(
    id="7",
    number="1007",
    order_id=ORDER.id,
    status=StoredStatus.OPEN,
    is_paid=True,
    currency="eur",
    total=7700,
)
FULL_COPY = replace(
    COPY,
    refunds=(Refund(reference="", amount=500),),
    carrier="DHL",
    tracking_number="0034",
    tax=700,
    problems=('The "total" differs.',),
    address=ADDRESS,
    hold_status=HoldStatus.HELD,
    recipient=ADDRESS,
    parcels_status="partially_fulfilled",
)


def test_the_key_of_a_refund_from_a_store():
    refund = StoreRefund(
        amount=1650,
        quantities={0: 1},
        amounts=[1650, 0, 0],
        fees={"Gift wrap": 0},
        restock=True,
        reason='It\'s "chipped"\n☕',
        total=7700,
        refunded=0,
    )
    keys = [refund_key(ORDER, replace(refund, answers=each)) for each in [(), ("a",), ("a", "b")]]

    assert keys == [
        "sarvex:store:bbd9367346ffc038cdce48c719f0f977",
        "sarvex:store:f89883975040afd859c8092d0c49f0a5",
        "sarvex:store:2b8a07b85a83dc6945c11749bfab8145",
    ]


def test_the_key_of_an_address_request(settings):
    settings.SECRET_KEY = "fixed"
    form = SimpleNamespace(type="address", cleaned_data={"position": 0})
    new = NewRequest(type="address", address=ADDRESS, reason="Moved", buyer_id="buy_1")

    assert (
        request_view._claim(HttpRequest(), ORDER, form, new).key
        == "sarvex:buyer:0123456789abcdef01234567:request:0:0998da3385abd9706ebb7bf25bdb82cb"
    )


def test_the_digests_of_a_stores_order():
    assert compare.digest(COPY) == "871ec3dd15474bbd458709a835d552cf"
    assert compare.digest(FULL_COPY) == "defb04d7bee9afd2afb05ae504ea9923"
    assert compare.shipping_digest(COPY) == "33628b5a"
    assert compare.shipping_digest(FULL_COPY) == "990f22c6"


def test_the_reference_of_item_changes():
    parts = (RefundPart(amount=1650, tax=150, quantity=1),)
    update = ItemsUpdate(
        removals=(Removal(id="ir_1", lines=()),),
        refunds=(Refund(reference="op_1", amount=1650, parts=parts),),
        returned_codes=("TEN",),
    )

    assert update.reference == "356630f223bf3437"


def test_the_version_of_a_stores_parcel():
    parcel = StoredParcel(id="1", quantities={0: 1}, carrier="DHL", tracking_number="0034")

    assert parcel.version == "91806326"


def test_a_dataclass_cannot_be_hashed_by_its_field_names():
    with pytest.raises(TypeError, match="Removal"):
        digest_of([Removal(id="ir_1", lines=())], length=8)
