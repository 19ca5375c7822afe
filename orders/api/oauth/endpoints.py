"""The endpoints that an assistant calls itself: discovery, registration, tokens and revocation."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any
from urllib.parse import urlencode

import orjson
from django.conf import settings
from django.contrib.auth.models import AnonymousUser
from django.http import Http404, HttpRequest, HttpResponse, JsonResponse, QueryDict
from django.views.decorators.http import require_http_methods
from oauth2_provider.oauth2_backends import get_oauthlib_core
from oauth2_provider.views import dynamic_client_registration as registration
from oauthlib.oauth2 import OAuth2Error

from orders.api.bodies import read_raw, set_body
from orders.api.oauth import clients, resources
from orders.api.oauth.parameters import InvalidParameter, known_parameters, lacks_https
from orders.api.protocols.shops import merchant_of_host, merchant_of_public_url, shop_of
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.api.public_url import optional_public_url
from orders.buyers.oauth_tokens import evict_unused_clients
from orders.errors import ServiceError
from orders.models import Merchant, OAuthCode

View = Callable[..., HttpResponse]

CLIENT = ("client_id", "client_secret")
GRANT = ("grant_type", "code", "code_verifier", "redirect_uri", "refresh_token", "resource")
AUTH_METHODS = ["none", "client_secret_post", "client_secret_basic"]
# These endpoints read no cookies, so a page of any origin may call them.
HEADERS = {
    "Access-Control-Allow-Origin": "*",
    "Access-Control-Allow-Headers": "Authorization, Content-Type, MCP-Protocol-Version",
    "Cache-Control": "no-store",
    "X-Content-Type-Options": "nosniff",
}


def endpoint(*methods: str) -> Callable[[View], View]:
    """Require HTTPS, allow any origin, and report a bad request in OAuth's format."""

    def decorate(view: View) -> View:
        @require_http_methods([*methods, "OPTIONS"])
        @wraps(view)
        def wrapper(request: HttpRequest, **arguments: str) -> HttpResponse:
            if request.method == "OPTIONS":
                allowed = {"Access-Control-Allow-Methods": ", ".join(methods)}
                return HttpResponse(status=204, headers=HEADERS | allowed)
            if lacks_https(request):
                return _error("invalid_request", "Use HTTPS.")
            try:
                response = view(request, **arguments)
            except (InvalidParameter, ServiceError) as error:
                return _error("invalid_request", str(error))
            for name, value in HEADERS.items():
                response.headers[name] = value
            return response

        return wrapper

    return decorate


@endpoint("GET", "HEAD")
def resource_metadata(request: HttpRequest, path: str = "") -> HttpResponse:
    """RFC 9728. The resource is the URL as the client wrote it, with any trailing slash."""
    issuer = optional_public_url(request)
    slash = "/" if path and request.path.endswith("/") else ""
    resource = f"{resources.origin_of(request)}{path or '/mcp'}{slash}"
    merchant_id = resources.merchant_of_resource(resource, issuer=issuer)
    if not (issuer and merchant_id and is_sign_in_enabled(merchant_id)):
        raise Http404
    document = {
        "resource": resource,
        "resource_name": shop_of(merchant_id).name,
        "authorization_servers": [issuer],
        "scopes_supported": [settings.OAUTH_SCOPE],
        "bearer_methods_supported": ["header"],
    }
    return JsonResponse(document)


@endpoint("GET", "HEAD")
def server_metadata(request: HttpRequest) -> HttpResponse:
    """RFC 8414."""
    issuer = _issuer(request)
    authorize = f"{issuer}/oauth/authorize"
    # An older client reads this at the shop's host, and then sends no resource.
    merchant_id = merchant_of_host(request)
    if settings.SARVEX_URL and merchant_id and merchant_id != merchant_of_public_url():
        authorize += f"/{merchant_id}"
    document = {
        "issuer": issuer,
        "authorization_endpoint": authorize,
        "token_endpoint": f"{issuer}/oauth/token",
        "registration_endpoint": f"{issuer}/oauth/register",
        "revocation_endpoint": f"{issuer}/oauth/revoke",
        "scopes_supported": [settings.OAUTH_SCOPE],
        "response_types_supported": ["code"],
        "response_modes_supported": ["query"],
        "grant_types_supported": ["authorization_code", "refresh_token"],
        "code_challenge_methods_supported": ["S256"],
        "token_endpoint_auth_methods_supported": AUTH_METHODS,
        "revocation_endpoint_auth_methods_supported": AUTH_METHODS,
        "client_id_metadata_document_supported": True,
        "authorization_response_iss_parameter_supported": True,
    }
    return JsonResponse(document)


@endpoint("POST")
def register(request: HttpRequest) -> HttpResponse:
    """RFC 7591."""
    raw = read_raw(request)
    _issuer(request)
    if wait := clients.count_new_client(request):
        message = f"Too many registrations from your IP address. Retry in {wait} seconds."
        response = _error("temporarily_unavailable", message, status=429)
        response.headers["Retry-After"] = str(wait)
        return response
    try:
        metadata = clients.read_metadata(raw)
    except clients.InvalidMetadata as error:
        return _error(error.code, str(error))
    evict_unused_clients()
    set_body(request, orjson.dumps(metadata))
    request.user = AnonymousUser()
    response = registration.DynamicClientRegistrationView.as_view()(request)
    if response.status_code != 201:
        return response
    document = orjson.loads(response.content) | {"response_types": ["code"]}
    if "client_secret" in document:
        # The toolkit accepts the secret in both places, but always names the header.
        method = metadata.get("token_endpoint_auth_method", "client_secret_basic")
        document |= {"token_endpoint_auth_method": method, "client_secret_expires_at": 0}
    return JsonResponse(document, status=201)


# RFC 7592, without updates: they could send the codes of a connected client elsewhere.
manage_registration = endpoint("GET", "DELETE")(
    registration.DynamicClientRegistrationManagementView.as_view()
)


@endpoint("POST")
def token(request: HttpRequest) -> HttpResponse:
    form = known_parameters(QueryDict(read_raw(request)), (*CLIENT, *GRANT))
    if "resource" in form:
        issuer = optional_public_url(request)
        merchant_id = resources.merchant_of_resource(form["resource"], issuer=issuer)
        if not merchant_id:
            return _error("invalid_target", "The resource is not the MCP URL of a shop.")
        form["resource"] = resources.audience_of(merchant_id, issuer=issuer)
    try:
        return _call("create_token_response", request, form)
    except OAuthCode.DoesNotExist:
        return _error("invalid_grant", "Another request has just used the code.")


@endpoint("POST")
def revoke(request: HttpRequest) -> HttpResponse:
    """RFC 7009."""
    form = known_parameters(QueryDict(read_raw(request)), (*CLIENT, "token", "token_type_hint"))
    return _call("create_revocation_response", request, form)


def _call(method: str, request: HttpRequest, form: dict[str, str]) -> HttpResponse:
    core = get_oauthlib_core()
    arguments: tuple[Any, ...] = "POST", urlencode(form), core.extract_headers(request)
    try:
        headers, body, status = getattr(core.server, method)(request.path, *arguments)
    except OAuth2Error as error:
        headers, body, status = error.headers, error.json, error.status_code
    return HttpResponse(body, status=status, headers={"Content-Type": "application/json"} | headers)


def _issuer(request: HttpRequest) -> str:
    """Return the issuer. Raises `Http404` unless buyers can sign in at some merchant."""
    issuer = optional_public_url(request)
    if not (
        issuer and settings.SENDS_MAIL and Merchant.objects.filter(accepts_buyers=True).exists()
    ):
        raise Http404
    return issuer


def _error(code: str, description: str, *, status: int = 400) -> HttpResponse:
    document = {"error": code, "error_description": description}
    return JsonResponse(document, status=status, headers=HEADERS)
