"""Stripe Connect."""

from __future__ import annotations

from dataclasses import replace
from http import HTTPStatus

from django.conf import settings

from orders.handlers.base import (
    ProviderUnreadable,
)
from orders.handlers.payouts import PayoutRequest, RecipientRequest, UnknownRecipient, provider_for
from orders.management.provider_check.probes import (
    Contradicted,
    Feature,
    NotCheckable,
    NotEnabled,
    Suite,
    expect,
)
from orders.management.provider_check.purchase import base_url
from orders.management.provider_check.run import Run
from orders.management.provider_check.suites.stripe.api import call, new_write, reference_of
from orders.management.provider_check.suites.stripe.payments import funding

suite = Suite()


@suite.probe(Feature.PAYOUTS, "The platform may create v1 accounts, and they are listed at once.")
def recipient(run: Run) -> str:
    provider, write = provider_for(run.handler), new_write(run, "create_beneficiary")
    request = RecipientRequest(
        handler_key=write.key,
        name="Sarvex provider check",
        metadata=write.metadata,
        begin_within=settings.SARVEX_PROVIDER_TIMEOUT,
    )
    account = reference_of(provider.create_recipient(request))
    found = reference_of(provider.look_up_recipient(write.look_up_request()))
    expect(found == account, "The look-up found another account.")
    provider.onboarding_link(account, return_url=base_url())
    return f"Created {account}."


@suite.probe(
    Feature.PAYOUTS, "An unconnected account returns `account_invalid` or `resource_missing`."
)
def unknown_recipient(run: Run) -> str:
    _destination(run)
    try:
        provider_for(run.handler).read_recipient("acct_0000000000000000")
    except UnknownRecipient:
        return "Stripe says that the account is unknown."
    except ProviderUnreadable:
        if run.exchanges[-1].status != HTTPStatus.FORBIDDEN:
            raise
    raise Contradicted("Stripe returned neither code.")


@suite.probe(Feature.PAYOUTS, "A transfer has a charge's currency units, and is listed at once.")
def transfer(run: Run) -> str:
    provider, write = provider_for(run.handler), new_write(run, "payout")
    request = PayoutRequest(
        operation_id=write.id,
        handler_key=write.key,
        destination=_destination(run),
        amount=run.amount,
        currency=run.currency,
        reference="Sarvex provider check",
        metadata=write.metadata,
        begin_within=settings.SARVEX_PROVIDER_TIMEOUT,
    )
    funding(run)

    def send_and_find() -> str:
        sent = provider.send_payout(request)
        if "balance_insufficient" in (sent.code, sent.decline_code):
            raise NotCheckable("The available balance in this currency is too low.")
        reference = reference_of(sent)
        expect((sent.amount, sent.currency) == (run.amount, run.currency), "The amount differs.")
        look_up = replace(write.look_up_request(), details={"destination": request.destination})
        expect(
            reference_of(provider.look_up_payout(look_up)) == reference, "Found another transfer."
        )
        return reference

    return f"Sent and found {run.once('transfer', send_and_find)}."


def _destination(run: Run) -> str:
    for account in call(run, "get", "accounts", limit=100)["data"]:
        if account.get("capabilities", {}).get("transfers") == "active":
            return str(account["id"])
    raise NotEnabled("No connected account can receive transfers. Onboard a test beneficiary.")
