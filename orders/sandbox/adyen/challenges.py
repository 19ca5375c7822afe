"""Redirect 3-D Secure: the bank's page, `/payments/details`, and abandoned challenges."""

from __future__ import annotations

import re
import secrets
from base64 import b64encode
from typing import Any
from urllib.parse import parse_qsl, urlencode

from orders.sandbox.adyen import wire
from orders.sandbox.adyen.authorisations import NOT_AUTHENTICATED, authorise
from orders.sandbox.adyen.ledger import Ledger, Modification
from orders.sandbox.bank_page import bank_page, challenge_form, invalid_link
from orders.sandbox.languages import language_of
from orders.sandbox.messages import HTML
from orders.sandbox.simulator import Account, Request, Response

PAGE_PATH = re.compile(r"/threeDS/(?P<account>[^/]+)/(?P<challenge>\w+)")


def start(account: Account, body: dict[str, Any], payment: dict[str, Any], origin: str) -> Response:
    """Ask for a redirect. Like Adyen's, the response names neither payment nor reference."""
    if account.options["needs_browser_info"] and "browserInfo" not in body:
        raise wire.invalid("15_002", "Required field language missing for device channel browser")
    challenge_id = secrets.token_hex(24)
    account["challenges"][challenge_id] = {
        "payment": payment,
        "return_url": body["returnUrl"],
        "locale": body.get("browserInfo", {}).get("language"),
        "redirect_result": "",
        "response": None,  # of `/payments/details`, once the payment has ended
    }
    action = {
        "type": "redirect",
        "paymentMethodType": "scheme",
        "method": body.get("redirectToIssuerMethod", "POST"),
        "url": f"{origin}/threeDS/{account.name}/{challenge_id}",
    }
    return Response.json(200, {"resultCode": "RedirectShopper", "action": action})


def serve_page(account: Account, request: Request, challenge_id: str) -> Response:
    """Show the challenge, or record its first result and redirect to the `returnUrl`."""
    challenge = account["challenges"].get(challenge_id)
    locale = challenge and challenge.get("locale")
    language = language_of(locale, request.headers.get("Accept-Language"))
    if challenge is None:
        return _page(invalid_link(language), language, status=404)
    payment = challenge["payment"]
    if request.method != "POST":
        return _page(challenge_form(payment["id"], language), language)
    result = dict(parse_qsl(request.body.decode(errors="replace"))).get("result")
    if result not in ("complete", "fail"):
        return _page("<p>Send result=complete or result=fail.</p>", status=400)
    if not challenge["redirect_result"]:
        signature = b64encode(secrets.token_bytes(1000)).decode()
        challenge["redirect_result"] = f"{challenge_id}!{signature}"
        if result == "fail":
            payment["behaviour"] = NOT_AUTHENTICATED
        if not (account.options["needs_details"] or challenge["response"]):
            challenge["response"] = authorise(account, payment)
    url = challenge["return_url"]
    query = urlencode({"redirectResult": challenge["redirect_result"]})
    return Response(303, headers={"Location": f"{url}{'&' if '?' in url else '?'}{query}"})


def submit_details(account: Account, body: dict[str, Any], *, wrong_amount: bool) -> Response:
    """Authorise whichever payment the result belongs to, once."""
    details = body.get("details")
    result = str(details.get("redirectResult")) if isinstance(details, dict) else ""
    challenge = account["challenges"].get(result.partition("!")[0])
    if challenge is None or challenge["redirect_result"] != result:
        raise wire.invalid("702", "The redirectResult is not valid")
    if challenge["response"] is None:
        challenge["response"] = authorise(account, challenge["payment"], wrong_amount=wrong_amount)
    return Response.json(200, challenge["response"])


def cancel(account: Account, reference: str, modification: Modification) -> bool:
    """Cancel the open challenge with this merchant reference, and return whether there was one."""
    for challenge in _open(account):
        if challenge["payment"]["reference"] == reference:
            _close(account, challenge, "TECHNICAL_CANCEL", modification)
            return True
    return False


def close_all(account: Account) -> None:
    for challenge in _open(account):
        _close(account, challenge, "OFFER_CLOSED", Modification(challenge["payment"]["id"]))


def _open(account: Account) -> list[dict[str, Any]]:
    challenges = account["challenges"]
    return [challenges[key] for key, record in challenges.records.items() if not record["response"]]


def _close(
    account: Account, challenge: dict[str, Any], code: str, modification: Modification
) -> None:
    payment = challenge["payment"]
    challenge["response"] = {"resultCode": "Cancelled", "merchantReference": payment["reference"]}
    Ledger(account, payment).notify(code, modification, payment["value"])


def _page(content: str, language: str = "en", status: int = 200) -> Response:
    html = bank_page(content, language)
    return Response(status, html.encode(), {"Cache-Control": "no-store"}, content_type=HTML)
