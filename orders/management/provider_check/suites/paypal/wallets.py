"""Saved PayPal wallets. One approval serves all these probes."""

from __future__ import annotations

from functools import partial

from orders.handlers.paypal import saved_orders
from orders.handlers.paypal.vault import NOT_ENABLED, TOKEN_CREATED, PayPalVault
from orders.handlers.vaults import SavedMethod, SavingCharge, VaultUnavailable
from orders.management.provider_check.attempts import Attempt
from orders.management.provider_check.browser import pay_on_page
from orders.management.provider_check.probes import (
    Contradicted,
    Feature,
    NotCheckable,
    NotEnabled,
    Stage,
    Suite,
    expect,
)
from orders.management.provider_check.run import Run, describe
from orders.management.provider_check.suites.paypal.calls import calling

suite = Suite()
SAVED = Feature.SAVED_METHODS


@suite.probe(
    SAVED, "A payment with a customer id of Sarvex's choice saves the wallet.", Stage.BROWSER
)
def save_wallet(run: Run) -> str:
    run.saved_method(run.succeeded(_saving(run)))
    return "PayPal named the saved wallet."


@suite.probe(
    SAVED,
    "After a lost response, the order or the customer's list shows the wallet.",
    Stage.BROWSER,
)
def find_wallet(run: Run) -> str:
    wallet = _wallet(run)
    if run.remover_of(wallet):
        raise NotCheckable("The saved method has been removed. Start a new check.")
    charge = _without_response(run)
    with calling(run) as client:
        read = partial(PayPalVault(client).read, charge)
        is_linked = wallet.customer == charge.customer or read()
        expect(is_linked, "PayPal chose another customer id, and the order shows no wallet.")
        found = run.wait_for("the customer's wallet", read)
    expect(found.token == wallet.token, "PayPal shows another token than it saved.")
    return "Found it without the response or a webhook."


@suite.probe(SAVED, "An order without a source can be captured with a `vault_id`.", Stage.BROWSER)
def vault_id_at_capture(run: Run) -> str:
    return f"Charged as {_reuse(run, 'saved_sale', capture=True).outcome.reference}."


@suite.probe(SAVED, "An order without a source can be authorised with a `vault_id`.", Stage.BROWSER)
def vault_id_at_authorize(run: Run) -> str:
    charge = _reuse(run, "saved_hold", capture=False)
    run.modify("saved_void", "void", charge)
    return f"Authorised as {charge.outcome.reference}."


@suite.probe(
    SAVED, "A deleted token is refused, and can be told from a missing permission.", Stage.BROWSER
)
def deleted_wallet(run: Run) -> str:
    wallet = _wallet(run)
    run.given(run.charge_saved("saved_sale", wallet))
    run.remove(wallet)
    charge = run.charge_saved("deleted", wallet)
    expect(not charge.outcome.misconfigured, "A deleted token looks like a missing permission.")
    outcome = run.declined(charge)
    is_gone = outcome.decline_code == saved_orders.GONE.decline_code
    expect(is_gone, f"It is not read as deleted. {describe(outcome)}")
    return f"Refused with {outcome.response.get('issue')}."


@suite.probe(SAVED, "The token's webhook names the order or Sarvex's customer.", Stage.LATE)
def wallet_webhook(run: Run) -> str:
    wallet = _wallet(run)
    events = run.wait_for(
        TOKEN_CREATED, lambda: run.events(type=TOKEN_CREATED, reference=wallet.token)
    )
    with calling(run) as client:
        found = PayPalVault(client).announced(_without_response(run))
    expect(found, "It names neither, so a wallet that PayPal saves late may grant no budget.")
    return f"It names the {'order' if events[0].payment else 'customer'}."


def _saving(run: Run) -> Attempt:
    instruction = "Sign in with a sandbox personal account, and agree to save it."
    try:
        return pay_on_page(run, "saving", instruction, saves=True)
    except VaultUnavailable as error:
        raise NotEnabled(str(error)) from error


def _wallet(run: Run) -> SavedMethod:
    return run.saved_method(run.given(_saving(run)))


def _without_response(run: Run) -> SavingCharge:
    charge = _saving(run)
    return SavingCharge(
        customer=charge.customer, reference=charge.outcome.reference, token=charge.token
    )


def _reuse(run: Run, name: str, *, capture: bool) -> Attempt:
    """Charge the saved wallet. A rejected field is a Sarvex bug; a missing permission is not."""
    charge = run.charge_saved(name, _wallet(run), capture=capture)
    error = charge.outcome.response
    is_rejected = error.get("issue") in saved_orders.REJECTED_ISSUES - {NOT_ENABLED}
    if is_rejected or error.get("status") in (400, 404):
        raise Contradicted(f"PayPal does not take `vault_id` in this request ({error['issue']}).")
    return run.succeeded(charge)
