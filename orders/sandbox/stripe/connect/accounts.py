"""Connected accounts. Their capabilities are inactive until onboarding is complete."""

from __future__ import annotations

from ...identifiers import new_id
from .. import lists, readings
from ..accounts import Account
from ..calls import Call
from ..currencies import check_currency
from ..errors import ApiError, invalid
from ..fields import nulls
from ..forms import (
    Form,
    boolean,
    exclusive,
    metadata,
    names,
    nested,
    one_of,
    only,
    qualified,
    required,
    string,
)
from ..rendering import Document, render
from .records import AccountLink, ConnectedAccount

ONBOARDING_PATH = "/connect/onboarding/"
LINK_LIFETIME = 300  # seconds
CREATE = names(
    "business_profile business_type capabilities controller country default_currency email",
    "metadata settings tos_acceptance type",
)
CAPABILITIES = ("card_payments", "transfers")
CONTROLLER = ("fees", "losses", "requirement_collection", "stripe_dashboard")
PROFILE = ("mcc", "name", "product_description", "support_email", "support_phone", "url")
BUSINESS_TYPES = ("company", "government_entity", "individual", "non_profit")


def create(call: Call) -> Document:
    form = call.form
    only(form, CREATE)
    exclusive(form, "type", "controller")
    default_type = "none" if nested(form, "controller", CONTROLLER) else "standard"
    country, email = (string(form, "country") or "US").upper(), string(form, "email")
    if len(country) != 2 or not country.isalpha():
        raise invalid(f"Invalid country: {country}", param="country")
    if email is not None and "@" not in email:
        raise invalid(f"Invalid email address: {email}", param="email", code="email_invalid")
    connected = ConnectedAccount(
        id=new_id("acct"),
        created=call.now,
        type=one_of(form, "type", ("custom", "express", "standard")) or default_type,
        country=country,
        default_currency=check_currency(string(form, "default_currency") or "usd"),
        email=email,
        business_type=one_of(form, "business_type", BUSINESS_TYPES),
        business_profile=nested(form, "business_profile", PROFILE),
        capabilities=_requested_capabilities(form),
        metadata=metadata(form),
    )
    _set_status(connected, complete=False)
    call.save(connected)
    return render(connected)


def _requested_capabilities(form: Form) -> dict[str, str]:
    capabilities = nested(form, "capabilities", CAPABILITIES) or {}
    return {
        name: "inactive"
        for name in capabilities
        if boolean(qualified(capabilities, name, ("requested",)), f"{name}[requested]")
    }


def set_onboarding(account: Account, connected: ConnectedAccount, *, complete: bool) -> None:
    """Activate the requested capabilities, or restrict the account again."""
    _set_status(connected, complete=complete)
    account.save(connected)
    account.emit("account.updated", connected)


def _set_status(connected: ConnectedAccount, *, complete: bool) -> None:
    due = [] if complete else ["external_account"]
    status = "active" if complete else "inactive"
    connected.capabilities = dict.fromkeys(connected.capabilities, status)
    connected.details_submitted |= complete
    connected.payouts_enabled = complete
    connected.charges_enabled = complete and "card_payments" in connected.capabilities
    connected.requirements = nulls(
        "current_deadline",
        alternatives=[],
        currently_due=due,
        disabled_reason=None if complete else "requirements.past_due",
        errors=[],
        eventually_due=due,
        past_due=due,
        pending_verification=[],
    )


def retrieve(call: Call) -> Document:
    """Raises: ApiError 403 `account_invalid` for an account that is not connected to this one."""
    only(call.form, ())
    if call.id == call.account.id:
        return readings.retrieve_account(call)
    connected = call.account.connected.get(call.id)
    if connected is None:
        message = f"The key does not have access to account '{call.id}', or it does not exist."
        raise ApiError(403, message, code="account_invalid", began=True)
    return render(connected)


def list_all(call: Call) -> Document:
    return lists.filtered(call.account.connected, call.form, url="/v1/accounts")


def create_link(call: Call) -> Document:
    form = call.form
    only(form, names("account collection_options refresh_url return_url type"))
    required(form, "type")
    one_of(form, "type", ("account_onboarding", "account_update"))
    refresh_url, return_url = _url(form, "refresh_url"), _url(form, "return_url")
    connected = call.account.connected.require(
        "account", required(form, "account"), param="account", status=400
    )
    link = AccountLink(
        new_id("acctlink"),
        call.now,
        call.now + LINK_LIFETIME,
        connected.id,
        refresh_url,
        return_url,
    )
    call.save(link)
    return {
        "object": link.object,
        "created": link.created,
        "expires_at": link.expires_at,
        "url": f"{call.origin}{ONBOARDING_PATH}{link.id}",
    }


def _url(form: Form, name: str) -> str:
    url = required(form, name)
    if not url.startswith(("http://", "https://")) or not url.isprintable():
        raise invalid("Not a valid URL", param=name, code="url_invalid")
    return url
