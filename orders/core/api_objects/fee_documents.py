"""The fields of a checkout or order with a store's fees."""

from __future__ import annotations

from typing import Annotated, Any

from orders.accounting.fees import charged, fees_of
from orders.base.json_documents import Document, source
from orders.models import CheckoutSession


class FeeDocument(Document):
    """A fee that the store adds, such as handling or a deposit."""

    name: str
    amount: Annotated[int, "Before tax, in minor units. Negative for a credit."]
    tax_amount: Annotated[int, "Its tax, in minor units."] = source("tax")


Fees = Annotated[
    list[FeeDocument],
    "Present if the store adds any. They are already in the checkout's shipping_amount, or in its"
    " discount_amount if negative.",
]
OptionAmount = Annotated[int, "Present with fees: the price of the shipping alone, before tax."]


def fee_fields(checkout: CheckoutSession) -> dict[str, Any]:
    if not (fees := fees_of(checkout)):
        return {}
    return {
        "fees": [FeeDocument.of(fee) for fee in fees],
        "shipping_option_amount": checkout.shipping_amount - charged(fees),
    }
