"""The only module that imports PayPal's SDK. `client.py` loads it on first use."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import requests
from paypalserversdk.configuration import Environment, Server
from paypalserversdk.http.auth.o_auth_2 import ClientCredentialsAuthCredentials
from paypalserversdk.models.o_auth_token import OAuthToken
from paypalserversdk.paypal_serversdk_client import PaypalServersdkClient


class _Received(Exception):
    """Carries a response past the SDK's models, which raise for a missing optional detail."""


class _RawResponses:
    def on_before_request(self, request: Any) -> None:
        """Required by the SDK's callback interface."""

    def on_after_response(self, response: Any) -> None:
        raise _Received(response.status_code, response.text, response.headers)


def call(
    method: str, options: dict[str, Any], *, session: requests.Session, url: str, token: str
) -> tuple[int, str, Mapping[str, str]]:
    """Call an SDK method, such as `orders.get_order`, once. Return the status, body and headers.

    The SDK gets a token without an expiry and no secret, so it never requests a token itself: a
    timeout of that request would look like a timeout of the payment.
    """
    client = PaypalServersdkClient(
        http_client_instance=session,
        http_call_back=_RawResponses(),
        max_retries=0,
        environment=Environment.SANDBOX,
        client_credentials_auth_credentials=ClientCredentialsAuthCredentials(
            "",
            "",
            o_auth_token=OAuthToken(access_token=token, token_type="Bearer"),  # noqa: S106
        ),
    )
    client.config.environments = {Environment.SANDBOX: {Server.DEFAULT: url}}
    controller, name = method.split(".")
    argument = options["id"] if name.endswith("_payment_token") else options
    try:
        getattr(getattr(client, controller), name)(argument)
    except _Received as received:
        return received.args
    raise AssertionError("The SDK did not pass on its response.")
