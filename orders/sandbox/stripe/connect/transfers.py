"""Transfers to connected accounts, and their reversals."""

from __future__ import annotations

from ...identifiers import new_id
from .. import balance, lists
from ..calls import Call
from ..currencies import check_currency, check_divisible
from ..errors import state_error
from ..forms import metadata, names, one_of, only, positive, required, string
from ..rendering import Document, render
from .records import Transfer, TransferReversal

CREATE = names("amount currency description destination metadata source_type transfer_group")


def create(call: Call) -> Document:
    """Pay a connected account. The balance needs no funding unless `insufficient_balance` is set.

    Raises: ApiError 400 `resource_missing`, `insufficient_capabilities_for_transfer` or
    `balance_insufficient`.
    """
    account, form = call.account, call.form
    only(form, CREATE)
    amount, currency = positive(form, "amount"), check_currency(required(form, "currency"))
    check_divisible(amount, currency)
    transfer = Transfer(
        id=new_id("tr"),
        created=call.now,
        amount=amount + 1 if call.wrong_amount else amount,
        currency=currency,
        destination=required(form, "destination"),
        destination_payment=new_id("py"),
        description=string(form, "description"),
        metadata=metadata(form),
        source_type=one_of(form, "source_type", ("bank_account", "card", "fpx")) or "card",
        transfer_group=string(form, "transfer_group"),
    )
    connected = account.connected.require(
        "destination", transfer.destination, param="destination", status=400
    )
    if connected.capabilities.get("transfers") != "active":
        raise state_error(
            "The destination account needs the transfers capability to be active.",
            code="insufficient_capabilities_for_transfer",
        )
    if account.options.insufficient_balance:
        raise state_error("The available balance is too low.", code="balance_insufficient")
    transfer.balance_transaction = balance.transferred(account, transfer)
    call.save(transfer)
    call.emit("transfer.created", transfer)
    return account.render(transfer)


def list_all(call: Call) -> Document:
    return lists.filtered(
        call.account.transfers,
        call.form,
        "destination",
        "transfer_group",
        url="/v1/transfers",
        show=call.account.render,
    )


def reverse(call: Call) -> Document:
    """Reverse `amount`, by default the remainder of the transfer."""
    only(call.form, names("amount description metadata refund_application_fee"))
    transfer = call.account.transfers.require("transfer", call.id)
    remaining = transfer.amount - transfer.amount_reversed
    amount = positive(call.form, "amount", default=remaining)
    check_divisible(amount, transfer.currency)
    if not remaining:
        raise state_error(f"Transfer {transfer.id} is already fully reversed.")
    if amount > remaining:
        raise state_error(f"Only {remaining} of the transfer can be reversed.", param="amount")
    reversal = TransferReversal(
        id=new_id("trr"),
        created=call.now,
        amount=amount,
        currency=transfer.currency,
        transfer=transfer.id,
        destination_payment_refund=new_id("pyr"),
        metadata=metadata(call.form),
    )
    reversal.balance_transaction = balance.transfer_reversed(call.account, transfer, amount)
    transfer.amount_reversed += amount
    transfer.reversed = amount == remaining
    transfer.reversal_ids = (*transfer.reversal_ids, reversal.id)
    call.save(reversal)
    call.save(transfer)
    call.emit("transfer.reversed", transfer)
    return render(reversal)


def list_reversals(call: Call) -> Document:
    only(call.form, lists.COMMON - {"created"})
    transfer = call.account.transfers.require("transfer", call.id)
    return lists.page(
        call.account.tables[TransferReversal],
        call.form,
        url=f"/v1/transfers/{transfer.id}/reversals",
        show=render,
        matches=lambda reversal: bool(reversal.transfer == transfer.id),
    )
