"""Cardholders."""

from __future__ import annotations

from ...identifiers import new_id
from .. import lists
from ..calls import Call
from ..forms import metadata, names, one_of, only, qualified, required, string
from ..rendering import Document, render
from .records import Cardholder

CREATE = names("billing company email individual metadata name phone_number status type")
ADDRESS = ("city", "country", "line1", "line2", "postal_code", "state")


def create(call: Call) -> Document:
    form = call.form
    only(form, CREATE)
    address = qualified(qualified(form, "billing", ("address",)), "billing[address]", ADDRESS)
    for name in ("city", "country", "line1", "postal_code"):
        required(address, f"billing[address][{name}]")
    cardholder = Cardholder(
        id=new_id("ich"),
        created=call.now,
        name=required(form, "name"),
        billing={
            "address": {name: string(address, f"billing[address][{name}]") for name in ADDRESS}
        },
        type=one_of(form, "type", ("company", "individual")) or "individual",
        status=one_of(form, "status", ("active", "inactive")) or "active",
        email=string(form, "email"),
        phone_number=string(form, "phone_number"),
        metadata=metadata(form),
    )
    call.save(cardholder)
    call.emit("issuing_cardholder.created", cardholder)
    return render(cardholder)


def list_all(call: Call) -> Document:
    filters = ("email", "phone_number", "status", "type")
    return lists.filtered(
        call.account.cardholders, call.form, *filters, url="/v1/issuing/cardholders"
    )
