"""Ask for redirect 3-D Secure in `/payments`, and read the redirect from the response."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from django.conf import settings

from orders.handlers.base import BUYER, ChargeRequest, Outcome, Result
from orders.handlers.payment_forms import origin_of

MAX_ORIGIN_LENGTH = 80
CHALLENGE_REQUESTED, CHALLENGE_MANDATED = "03", "04"
AWAITS_BUYER = Outcome(
    result=Result.UNKNOWN,
    code="requires_action",
    waiting_for=BUYER,
    message="The buyer must authenticate the payment.",
)


def request_fields(request: ChargeRequest, *, has_browser_info: bool) -> dict[str, Any]:
    """Return `returnUrl`, which Adyen always requires, and the fields that allow a redirect."""
    if not _can_hand_off(request):
        return {"returnUrl": settings.SARVEX_URL or "https://example.com/"}
    fields: dict[str, Any] = {
        "returnUrl": request.return_url,
        "redirectToIssuerMethod": "GET",
        "redirectFromIssuerMethod": "GET",
        "authenticationData": {"threeDSRequestData": {"nativeThreeDS": "disabled"}},
    }
    browser = request.browser
    # The Web channel requires browser data, which agents usually lack.
    if browser or has_browser_info:
        fields["channel"] = "Web"
        origin = browser.origin if browser else origin_of(request.return_url)
        if len(origin) <= MAX_ORIGIN_LENGTH:
            fields["origin"] = origin
    if browser and browser.wants_challenge:
        fields["authenticationData"]["attemptAuthentication"] = "always"
        # In Europe, later charges without the buyer are exempt only after a challenge.
        indicator = CHALLENGE_MANDATED if request.saves_method else CHALLENGE_REQUESTED
        fields["threeDS2RequestData"] = {"threeDSRequestorChallengeInd": indicator}
    return fields


def hand_off(response: dict[str, Any], request: ChargeRequest) -> Outcome | None:
    """Return the hand-off that a response asks for, if a link can lead the buyer there."""
    if not _can_hand_off(request):
        return None
    match response:
        case {"resultCode": "RedirectShopper", "action": {"method": "GET", "url": str(url)}}:
            if url.startswith(("https://", "http://")):
                return replace(AWAITS_BUYER, action_url=url)
    return None


def _can_hand_off(request: ChargeRequest) -> bool:
    """Earlier releases did not send the return URL, and their requests must not change."""
    is_unattended = request.is_saved_method and request.browser is None
    return bool(request.return_url) and request.order is not None and not is_unattended
