"""Calls to Adyen's Checkout API through its SDK, and the meaning of its errors."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

import orjson
import requests

from orders.handlers import transport
from orders.handlers.adyen.cards import AUTHENTICATION_REQUIRED
from orders.handlers.base import (
    AMOUNT_NOT_ALLOWED,
    KEY_SPENT,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    Outcome,
    Result,
)

VERSION = "v72"
# The SDK's API and method for each call.
CALLS = {
    "payment_methods": ("payments_api", "payment_methods"),
    "charge": ("payments_api", "payments"),
    "details": ("payments_api", "payments_details"),
    "capture": ("modifications_api", "capture_authorised_payment"),
    "void": ("modifications_api", "cancel_authorised_payment_by_psp_reference"),
    "refund": ("modifications_api", "refund_captured_payment"),
    "cancel_by_reference": ("modifications_api", "cancel_authorised_payment"),
    "list_cards": ("recurring_api", "get_tokens_for_stored_payment_details"),
    "delete_card": ("recurring_api", "delete_token_for_stored_payment_details"),
}
KEY_STORE_DOWN, KEY_IN_USE = "703", "704"
NO_ACQUIRER = "905"  # comes with HTTP 500
NO_BROWSER_INFO = "15_002"
VALIDATION_CODES = {
    "101": PAYMENT_METHOD_UNUSABLE,  # invalid card number
    "137": AMOUNT_NOT_ALLOWED,
    "172": PAYMENT_METHOD_UNUSABLE,  # the encrypted data has expired
    "174": PAYMENT_METHOD_UNKNOWN,  # the encrypted data cannot be decrypted
    "800": PAYMENT_METHOD_UNKNOWN,  # the shopper has no stored payment methods
    "803": PAYMENT_METHOD_UNKNOWN,  # the shopper has no such stored payment method
}


class _Transport:
    """Replaces the SDK's HTTP client, and keeps the response that the SDK would turn into text."""

    user_agent = "Sarvex"
    response: requests.Response

    def __init__(self, url: str) -> None:
        self._base_url = url

    def request(
        self, method: str, url: str, *, json: Any, xapikey: str, headers: Mapping[str, str]
    ) -> tuple[str, str, int, Mapping[str, str]]:
        self.response = response = transport.session_at(self._base_url).request(
            method,
            f"{self._base_url}/{VERSION}{url}",
            json=json,
            headers={**headers, "X-API-Key": xapikey},
        )
        # The SDK fails on JSON that is not an object.
        text = orjson.dumps(_body(response)).decode()
        return text, "", response.status_code, response.headers


@dataclass(frozen=True, slots=True)
class Client:
    """One merchant account's access to the Checkout API."""

    url: str
    secrets: Mapping[str, str]

    def call(
        self, name: str, body: Mapping[str, Any], *, payment: str = "", key: str | None = None
    ) -> dict[str, Any] | Outcome:
        """Send one request, and return the body of a success or the outcome of a failure."""
        request = dict(body)
        if name != "details":  # its schema has no such field
            request["merchantAccount"] = self.secrets["merchant_account"]
        path = [quote(payment, safe="")] if payment else []
        return self._send(name, request, *path, idempotency_key=key)

    def call_for_shopper(self, name: str, shopper: str, *ids: str) -> dict[str, Any] | Outcome:
        """Like `call`, for a request about a shopper's stored cards, which has no body."""
        query = {
            "merchantAccount": self.secrets["merchant_account"],
            "shopperReference": quote(shopper, safe=""),
        }
        return self._send(name, *(quote(id_, safe="") for id_ in ids), query_parameters=query)

    def _send(self, name: str, *arguments: Any, **options: Any) -> dict[str, Any] | Outcome:
        from Adyen import AdyenCheckoutApi, AdyenClient, AdyenError

        sdk = AdyenClient(xapikey=self.secrets["api_key"])
        sdk.http_client, sdk.http_init = _Transport(self.url), True
        api_name, method = CALLS[name]
        api = getattr(AdyenCheckoutApi(client=sdk), api_name)
        api.baseUrl = ""  # the SDK would rewrite a live prefix that contains "-test" or "-live"
        try:
            result = getattr(api, method)(*arguments, **options)
        except AdyenError:
            return _error_outcome(sdk.http_client.response)
        except OSError as error:
            return transport.no_response_outcome(error, "Adyen")
        if name == "delete_card" and result.status_code != requests.codes.no_content:
            return _error_outcome(sdk.http_client.response)
        return dict(result.message)


def _body(response: requests.Response) -> dict[str, Any]:
    with suppress(orjson.JSONDecodeError):
        if isinstance(body := orjson.loads(response.content), dict):
            return body
    return {}


def _error_outcome(response: requests.Response) -> Outcome:
    """Classify an error. Adyen's own message is left out, since it can quote the request."""
    body, status = _body(response), response.status_code
    error_code, error_type = str(body.get("errorCode", ""))[:20], str(body.get("errorType"))
    is_transient = response.headers.get("transient-error", "").lower() == "true"
    if error_code == KEY_IN_USE:
        result, code, message = Result.UNKNOWN, "key_in_use", "Adyen already has this request"
    elif status in (401, 403):
        result, code, message = Result.NOT_SENT, "misconfigured", "Adyen rejected the credentials"
    elif is_transient or error_code == KEY_STORE_DOWN or status == 429:
        result, code, message = Result.NOT_SENT, "unavailable", "Adyen is temporarily unavailable"
    elif error_type == "configuration" and error_code.partition("_")[0] == NO_ACQUIRER:
        result, code = Result.DECLINED, PAYMENT_METHOD_UNUSABLE
        message = "The merchant's Adyen account does not accept this card in this currency"
    elif status == 422 and error_code == NO_BROWSER_INFO:
        result, code = Result.DECLINED, AUTHENTICATION_REQUIRED
        message = "The card requires authentication in the buyer's browser"
    elif status in (400, 422) and error_type in ("validation", "configuration"):
        code = VALIDATION_CODES.get(error_code, "invalid_request")
        result, message = Result.DECLINED, "Adyen rejected the request"
    else:
        code = KEY_SPENT if status == 500 and error_code else "provider_error"
        result, message = Result.UNKNOWN, "Adyen returned an error"
    return Outcome(
        result=result,
        code=code,
        message=f"{message} ({f'error {error_code}' if error_code else f'HTTP {status}'}).",
        requires_action=code == AUTHENTICATION_REQUIRED,
        misconfigured=code == "misconfigured",
        may_complete_late=result is Result.UNKNOWN
        and (status == 500 or (status > 500 and bool(error_code))),
        response={"http_status": status, "error_code": error_code},
    )
