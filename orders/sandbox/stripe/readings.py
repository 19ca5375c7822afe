"""Read-only endpoints for the account, events, charges and single objects."""

from __future__ import annotations

from collections.abc import Callable
from fnmatch import fnmatchcase

from . import lists
from .bank_methods import BANK_METHODS
from .calls import Call
from .errors import invalid
from .fields import nulls
from .forms import exclusive, many, only, string
from .records import Record
from .rendering import Document, render_event

MAX_EVENT_TYPES = 20


def retriever(record_type: type[Record]) -> Callable[[Call], Document]:
    """Return the endpoint that retrieves one record of a type."""

    def retrieve(call: Call) -> Document:
        only(call.form, ())
        records = call.account.tables[record_type]
        return call.account.render(records.require(record_type.object, call.id))

    return retrieve


def retrieve_account(call: Call) -> Document:
    only(call.form, ())
    return {
        "id": call.account.id,
        "object": "account",
        "charges_enabled": call.account.options.charges_enabled,
        "country": "US",
        "default_currency": "usd",
        "details_submitted": True,
        "payouts_enabled": True,
        "type": "standard",
    }


def list_configurations(call: Call) -> Document:
    """Return the account's only payment method configuration, with its bank methods."""
    only(call.form, lists.COMMON)
    enabled = call.account.options.payment_methods
    default = nulls("application parent", id="pmc_default", object="payment_method_configuration")
    default |= {"name": "Default", "active": True, "is_default": True, "livemode": False}
    default |= {name: {"available": name in enabled} for name in BANK_METHODS}
    url = "/v1/payment_method_configurations"
    return {"object": "list", "data": [default], "has_more": False, "url": url}


def list_charges(call: Call) -> Document:
    return lists.filtered(
        call.account.charges, call.form, "customer", "payment_intent", url="/v1/charges"
    )


def retrieve_event(call: Call) -> Document:
    only(call.form, ())
    return render_event(call.account.events.require("event", call.id))


def list_events(call: Call) -> Document:
    """Return events, newest first, of all types or the given ones."""
    only(call.form, lists.COMMON | {"type", "types"})
    exclusive(call.form, "type", "types")
    pattern = string(call.form, "type") or "*"
    types = many(call.form, "types")
    if len(types) > MAX_EVENT_TYPES:
        raise invalid(f"types takes at most {MAX_EVENT_TYPES} event types.", param="types")
    return lists.page(
        call.account.events,
        call.form,
        url="/v1/events",
        show=render_event,
        matches=lambda event: event.type in types if types else fnmatchcase(event.type, pattern),
    )
