"""Read back what `charge_details` has sent. The GraphQL API does not return the email address."""

from __future__ import annotations

from orders.base.geography.countries import country_code
from orders.base.lost_orders import OrderRecord
from orders.handlers.braintree import queries
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.errors import NOT_FOUND, Failure
from orders.handlers.braintree.lists import complete

ADDRESS_FIELDS = {
    "company": "company",
    "line1": "streetAddress",
    "line2": "extendedAddress",
    "city": "locality",
    "state": "region",
    "postal_code": "postalCode",
}


def read_record(client: Client, legacy_id: str) -> OrderRecord:
    """Return an empty record if the keys cannot see it. Raises `ProviderUnreadable`."""
    with complete():
        try:
            global_id = client.read(queries.GLOBAL_ID, "idFromLegacyId", id=legacy_id)
            node = client.read(queries.PURCHASE, "node", id=global_id)
        except Failure as failure:
            if failure.has_class(NOT_FOUND) or failure.has_class("AUTHORIZATION"):
                return OrderRecord()
            raise
        address = (node["shipping"] or {}).get("shippingAddress") or {}
        shipping = {key: address.get(name) for key, name in ADDRESS_FIELDS.items()} | {
            "name": " ".join(filter(None, (address.get("firstName"), address.get("lastName")))),
            # In the SDK's API version, the code has three letters.
            "country": country_code(address.get("countryCode") or ""),
        }
        return OrderRecord(reference=node["purchaseOrderNumber"] or "", shipping=shipping)
