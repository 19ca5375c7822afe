"""The page on which a buyer approves an order, in place of PayPal's."""

from __future__ import annotations

from html import escape
from urllib.parse import parse_qsl, urlencode

from babel.numbers import get_decimal_symbol

from ..bank_page import bank_page, button_form, challenge_form, ended_notice
from ..languages import gettext_in, language_of
from ..simulator import Account, Rejected, Request, Response
from ..stripe.hosted_pages import LAYOUT
from . import orders_api, rendering
from .formats import Record

PATH = "/checkoutnow/"  # followed by the account's name
BEHAVIOURS = {
    "complete": "succeed",
    **{name: name for name in ("decline", "challenge_later", "decline_later")},
}
# A challenge's `authentication_status` and `liability_shift`.
RESULTS = {"complete": ("Y", "POSSIBLE"), "fail": ("N", "NO")}


def serve(account: Account, request: Request) -> Response:
    """Show the buyer's choices, or record one and redirect to the merchant."""
    try:
        order = orders_api.retrieve(account, request.query.get("token", ""))
    except Rejected:
        order = {}
    experience = order.get("experience")
    locale = experience.get("locale") if experience else request.headers.get("Accept-Language")
    language = language_of(locale)
    _ = gettext_in(language)
    if not experience:
        message = _("This approval link is not valid, or it has expired.")
        return _page(f"<p>{message}</p>", language, status=404)
    if order["status"] == "COMPLETED":
        notice = ended_notice(_("This payment has ended."), _url(order, "return_url"), language)
        return _page(notice, language)
    if request.method != "POST":
        return _page(_summary(order, language) + _choices(order, language), language)
    form = dict(parse_qsl(request.body.decode(errors="replace")))
    choice, result = form.get("choice", ""), form.get("result", "")
    if choice == "challenge":
        return _response(bank_page(challenge_form(_amount(order, language), language), language))
    if choice in BEHAVIOURS:
        orders_api.approve(order, BEHAVIOURS[choice], "paypal")
    elif result in RESULTS:
        status, shift = RESULTS[result]
        statuses = {"enrollment_status": "Y", "authentication_status": status}
        authentication = {"liability_shift": shift, "three_d_secure": statuses}
        orders_api.approve(order, "succeed", "card", authentication)
    elif choice != "cancel":
        return _page("<p>Choose one of these options.</p>" + _choices(order, "en"), status=400)
    url = _url(order, "cancel_url" if choice == "cancel" else "return_url")
    return Response(303, headers={"Location": url})


def _amount(order: Record, language: str) -> str:
    value = order["units"][0]["amount"]["value"].replace(".", get_decimal_symbol(language))
    return f"{value} {order['currency']}"


def _summary(order: Record, language: str) -> str:
    _ = gettext_in(language)
    text = _("Pay %(amount)s to %(merchant)s.")
    if order.get("vault_instruction"):
        text = _("Pay %(amount)s to %(merchant)s, and save PayPal for later payments.")
    text %= {
        "amount": f"<strong>{_amount(order, language)}</strong>",
        "merchant": escape(order["experience"].get("brand_name", "the merchant")),
    }
    return f"<p>{text}</p>"


def _choices(order: Record, language: str) -> str:
    _ = gettext_in(language)
    labels = {
        "complete": _("Approve payment"),
        "decline": _("Approve with a declined card"),
        "challenge": _("Approve with a card that needs confirmation"),
    }
    if order.get("vault_instruction"):
        labels["challenge_later"] = _("Approve, but confirm later payments")
        labels["decline_later"] = _("Approve, but decline later payments")
    return button_form("choice", labels | {"cancel": _("Cancel and return")})


def _url(order: Record, name: str) -> str:
    url, hash_mark, fragment = order["experience"][name].partition("#")
    payer = {"PayerID": rendering.PAYER["payer_id"]} if name == "return_url" else {}
    query = urlencode({"token": order["id"], **payer})
    return f"{url}{'&' if '?' in url else '?'}{query}{hash_mark}{fragment}"


def _page(content: str, language: str = "en", *, status: int = 200) -> Response:
    _ = gettext_in(language)
    html = LAYOUT.format(
        language=language,
        title=_("PayPal test page"),
        notice=_("The sandbox shows this page in place of PayPal. No money moves."),
        content=content,
    )
    return _response(html, status)


def _response(html: str, status: int = 200) -> Response:
    return Response(
        status, html.encode(), {"Cache-Control": "no-store"}, "text/html; charset=utf-8"
    )
