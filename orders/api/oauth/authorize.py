"""The authorization endpoint: a signed-in buyer allows an assistant to shop at one merchant.

Anyone can register a redirect URI, so the browser goes there only after the buyer's click.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlencode

from django.conf import settings
from django.db import transaction
from django.http import HttpRequest, HttpResponse, QueryDict
from django.utils import timezone
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop
from django.views.decorators.http import require_http_methods
from oauth2_provider.oauth2_backends import get_oauthlib_core
from oauthlib import oauth2
from oauthlib.common import add_params_to_uri

from orders.api.bodies import read_raw
from orders.api.buyer.account import sessions
from orders.api.buyer.account.languages import choose_account_language, remember_language
from orders.api.buyer.budgets.budget_summaries import summaries_of
from orders.api.buyer.buyer_responses import page, redirect, shop_context
from orders.api.buyer.languages import translated
from orders.api.oauth import resources
from orders.api.oauth.clients import is_on_device, receiver_of
from orders.api.oauth.parameters import InvalidParameter, known_parameters, lacks_https
from orders.api.problems import response_for
from orders.api.protocols.shops import only_merchant
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.api.public_url import optional_public_url
from orders.buyers.budgets import owned_by
from orders.buyers.connections import connect
from orders.buyers.shared_orders import set_sharing
from orders.models import Buyer, Connection, Mandate, Merchant, OAuthClient

PARAMETERS = (
    "client_id",
    "redirect_uri",
    "response_type",
    "state",
    "code_challenge",
    "code_challenge_method",
    "resource",
)
S256_CHALLENGE = re.compile(r"[A-Za-z0-9_-]{43}")

BAD_REQUEST = gettext_noop("The assistant sent a request that this shop does not support.")
UNKNOWN_CLIENT = gettext_noop(
    "The assistant could not be identified. Try again in a minute. If that fails, remove the shop"
    " from the assistant and add it again."
)
UNKNOWN_SHOP = gettext_noop(
    "The assistant did not name a shop here. Check the URL that you gave it."
)
NO_ACCOUNTS = gettext_noop(
    "%(shop)s has not turned on buyer accounts, so you cannot sign in to connect an assistant."
)
NO_MAIL = gettext_noop("%(shop)s cannot send email, so you cannot sign in to connect an assistant.")
NO_HTTPS = gettext_noop("This page works only over HTTPS.")
FAILED = gettext_noop("Something went wrong. Try again in a moment.")


@dataclass(frozen=True, slots=True, kw_only=True)
class Authorization:
    """A request whose client and redirect URI are valid."""

    issuer: str
    client: OAuthClient
    redirect_uri: str
    parameters: dict[str, str]

    @property
    def host(self) -> str:
        """The host or app that receives the code."""
        return receiver_of(self.redirect_uri)

    def error_url(self, error: str, description: str) -> str:
        query = {"error": error, "error_description": description, "iss": self.issuer}
        if "state" in self.parameters:
            query["state"] = self.parameters["state"]
        return add_params_to_uri(self.redirect_uri, query.items())


@require_http_methods(["GET", "HEAD", "POST"])
@translated
def authorize(request: HttpRequest, merchant_id: str = "") -> HttpResponse:
    """`merchant_id` is the merchant for a client that sends no resource."""
    choose_account_language(request, None)
    try:
        return _authorize(request, merchant_id)
    except (InvalidParameter, oauth2.FatalClientError) as error:
        is_unknown = isinstance(error, oauth2.InvalidClientIdError)
        detail = getattr(error, "description", str(error))
        return _error_page(UNKNOWN_CLIENT if is_unknown else BAD_REQUEST, detail=detail)
    except Exception as error:  # noqa: BLE001 (logged; a buyer must not get a problem document)
        return _error_page(FAILED, status=response_for(error, request).status_code)


def _authorize(request: HttpRequest, default_merchant_id: str) -> HttpResponse:
    form, issuer = QueryDict(read_raw(request)), optional_public_url(request)
    if lacks_https(request) or not issuer:
        return _error_page(NO_HTTPS if issuer else UNKNOWN_SHOP)
    parameters = known_parameters(request.GET, PARAMETERS)
    merchant = _merchant(parameters.get("resource", ""), default_merchant_id, issuer=issuer)
    buyer = sessions.signed_in_buyer(request, merchant.id) if merchant else None
    choose_account_language(request, merchant, buyer)
    if merchant and not is_sign_in_enabled(merchant.id):
        message = NO_ACCOUNTS if settings.SENDS_MAIL else NO_MAIL
        return _error_page(message, status=403, **shop_context(merchant))
    authorization, error = _validate(request, parameters, issuer=issuer)
    if error or merchant is None:
        code, detail = error or ("invalid_target", "The resource is not the MCP URL of a shop.")
        back = {"url": authorization.error_url(code, detail), "host": authorization.host}
        return _error_page(BAD_REQUEST if error else UNKNOWN_SHOP, detail=detail, back=back)
    sign_in_url = sessions.sign_in_url(merchant.id, next_path=request.get_full_path())
    if buyer is None:
        return redirect(sign_in_url)
    if request.method != "POST":
        return _consent_page(authorization, buyer, sign_in_url=sign_in_url)
    if not sessions.is_form_token(buyer, form.get(sessions.FORM_TOKEN, "")):
        return _consent_page(authorization, buyer, sign_in_url=sign_in_url, is_stale=True)
    if form.get("decision") != "allow":
        return redirect(authorization.error_url("access_denied", "The buyer declined."))
    remember_language(buyer)
    return redirect(_issue_code(authorization, buyer, is_shared=form.get("share_orders") == "on"))


def _merchant(resource: str, default_id: str, *, issuer: str) -> Merchant | None:
    if resource or not default_id:
        default_id = resources.merchant_of_resource(resource or issuer, issuer=issuer)
    if not (resource or default_id):
        default_id = only_merchant() or ""
    return Merchant.objects.filter(id=default_id).first()


def _validate(
    request: HttpRequest, parameters: dict[str, str], *, issuer: str
) -> tuple[Authorization, tuple[str, str] | None]:
    """Also return the error that the client should get, if any. Raises `FatalClientError`."""
    core, error = get_oauthlib_core(), None
    try:
        _, details = core.server.validate_authorization_request(
            _uri(parameters), headers=core.extract_headers(request)
        )
    except oauth2.FatalClientError:
        raise
    except oauth2.OAuth2Error as exc:
        redirect_uri, error = exc.redirect_uri, (exc.error, exc.description)
    else:
        redirect_uri = details["redirect_uri"]
        is_s256 = details["code_challenge_method"] == "S256"
        if not (is_s256 and S256_CHALLENGE.fullmatch(details["code_challenge"])):
            error = "invalid_request", "Send a code_challenge with the method S256."
    client = OAuthClient.objects.get(client_id=parameters["client_id"])
    authorization = Authorization(
        issuer=issuer, client=client, redirect_uri=redirect_uri, parameters=parameters
    )
    return authorization, error


def _issue_code(authorization: Authorization, buyer: Buyer, *, is_shared: bool) -> str:
    """Connect the assistant, and return the URL that hands it the code."""
    client, issuer, host = authorization.client, authorization.issuer, authorization.host
    with transaction.atomic():
        connection = connect(
            buyer,
            client_id=client.client_id,
            client_name=client.name,
            client_host=host,
            now=timezone.now(),
        )
        # A client may have several hosts. The account page names the last one that got a code.
        Connection.objects.filter(id=connection.id).update(client_host=host)
        set_sharing(connection.id, is_shared=is_shared, actor=buyer.actor, now=timezone.now())
    audience = resources.audience_of(buyer.merchant_id, issuer=issuer)
    headers, _, _ = get_oauthlib_core().server.create_authorization_response(
        _uri(authorization.parameters),
        credentials={"user": connection, "client": client, "resource": [audience]},
    )
    return add_params_to_uri(headers["Location"], [("iss", issuer)])


def _uri(parameters: dict[str, str]) -> str:
    return f"/oauth/authorize?{urlencode(parameters)}"


def _consent_page(
    authorization: Authorization, buyer: Buyer, *, sign_in_url: str, is_stale: bool = False
) -> HttpResponse:
    client = authorization.client
    connection = buyer.connections.filter(client_id=client.client_id, revoked_at=None).first()
    budgets = list(owned_by(buyer).exclude(status=Mandate.Status.REVOKED))
    own = [budget for budget in budgets if connection and budget.agent == connection.agent]
    context = {
        **shop_context(buyer.merchant),
        "assistant": client.name,
        "host": authorization.host,
        "is_local": is_on_device(authorization.host),
        "email": buyer.email,
        "sign_in_url": sign_in_url,
        "form_token": sessions.form_token(buyer),
        "shares_orders": connection and connection.shares_orders,
        "is_stale": is_stale,
        "budgets": summaries_of(buyer, own),
        "other_budgets": summaries_of(buyer, [budget for budget in budgets if budget not in own]),
    }
    response = page("oauth/consent", context, status=403 if is_stale else 200)
    # Chrome applies form-action to every redirect after the form, also to the client's own.
    directives = response.headers["Content-Security-Policy"].split("; ")
    kept = [directive for directive in directives if not directive.startswith("form-action")]
    response.headers["Content-Security-Policy"] = "; ".join(kept)
    return response


def _error_page(message: str, *, status: int = 400, **context: Any) -> HttpResponse:
    text = _(message) % {"shop": context.get("merchant") and context["merchant"].name}
    return page("oauth/refused", {"message": text, **context}, status=status)
