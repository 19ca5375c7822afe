"""The account page's forms. Repeating any of them changes nothing."""

from __future__ import annotations

from datetime import datetime

from django.core.signing import BadSignature
from django.http import QueryDict
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.api.buyer.budgets.budget_limits import read_monthly_limit, read_terms
from orders.buyers import budgets
from orders.buyers.connections import disconnect
from orders.buyers.consents import raise_budget
from orders.buyers.shared_orders import set_sharing
from orders.currencies import InvalidAmount
from orders.errors import Invalid, NotFound
from orders.handlers.payment_forms import Browser
from orders.models import Buyer, Connection, Mandate

SWITCHES = {
    "pause": budgets.pause_budget,
    "resume": budgets.resume_budget,
    "remove": budgets.remove_saved_method,
}
NOT_CHANGED = gettext_noop("Nothing was changed. Check your assistants below and try again.")
HAS_ENDED = gettext_noop("That budget has already ended.")


def apply_form(buyer: Buyer, form: QueryDict, browser: Browser, *, now: datetime) -> Connection:
    """Make the change, and return the assistant that it is about.

    Raises:
        Invalid, NotFound: with a message for the buyer.
    """
    action = form.get("action", "")
    connections = {connection.id: connection for connection in buyer.connections.all()}
    connection = connections.get(form.get("assistant", ""))
    if connection is None or action not in (
        *SWITCHES,
        "lower",
        "raise",
        "disconnect",
        "share",
        "unshare",
    ):
        raise NotFound(_(NOT_CHANGED))
    if action == "disconnect":
        disconnect(connection.id, actor=buyer.actor, now=now)
        return connection
    if action in ("share", "unshare"):
        set_sharing(connection.id, is_shared=action == "share", actor=buyer.actor, now=now)
        return connection
    _change_budget(connection, form, browser, now=now)
    return connection


def _change_budget(
    connection: Connection, form: QueryDict, browser: Browser, *, now: datetime
) -> None:
    buyer, action = connection.buyer, form.get("action", "")
    owned = Mandate.objects.filter(merchant=buyer.merchant_id, agent=connection.agent, owner=buyer)
    mandate = {mandate.id: mandate for mandate in owned}.get(form.get("budget", ""))
    if mandate is None:
        raise NotFound(_(NOT_CHANGED))
    try:
        if action == "lower":
            limit = read_monthly_limit(form.get("limit", ""), mandate.currency)
            budgets.lower_budget(connection.id, mandate.id, limit=limit, now=now)
        elif action == "raise":
            terms = form.get("terms", "") if form.get("agreed") else ""
            limit, wording = read_terms(connection, terms, form.get("limit", ""), mandate.currency)
            raise_budget(
                connection.id, mandate.id, limit=limit, wording=wording, browser=browser, now=now
            )
        else:
            SWITCHES[action](connection.id, mandate.id, now=now)
    except BadSignature as error:
        raise Invalid(_("Tick the box to agree to the new limit.")) from error
    except InvalidAmount as error:
        raise Invalid(str(error)) from error
    except NotFound as error:
        if action != "remove":
            raise NotFound(_(HAS_ENDED)) from error
