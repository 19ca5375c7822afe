"""Client credentials and access tokens."""

from __future__ import annotations

from ..simulator import Account, Rejected, Request, Response
from ..state import derived_secret
from .formats import reject

PATH = "/v1/oauth2/token"
CLIENT_PREFIX = "sandbox-client-"
TOKEN_TTL = 32400  # seconds
INVALID_CLIENT = {"error": "invalid_client", "error_description": "Client Authentication failed"}


def client_secret(account: Account) -> str:
    return derived_secret(account.name, f"paypal secret {account.options['secret_version']}")


def account_name(request: Request) -> str | None:
    """Return the account that a request claims. `issue_token` and `check_token` verify it."""
    if request.path == PATH:
        client_id, _ = request.basic_auth() or ("", "")
        return client_id[len(CLIENT_PREFIX) :] if client_id.startswith(CLIENT_PREFIX) else None
    name, expires = _token_parts(request)
    return name if expires else None


def issue_token(account: Account, request: Request) -> Response:
    if request.basic_auth() != (CLIENT_PREFIX + account.name, client_secret(account)):
        raise Rejected(Response.json(401, INVALID_CLIENT))
    if b"grant_type=client_credentials" not in request.body:
        raise Rejected(Response.json(400, {"error": "unsupported_grant_type"}))
    token = _token(account, account.clock.now() + TOKEN_TTL)
    document = {"access_token": token, "token_type": "Bearer", "expires_in": TOKEN_TTL}
    return Response.json(200, document)


def check_token(account: Account, request: Request) -> None:
    _, expires = _token_parts(request)
    is_valid = request.headers.get("Authorization") == f"Bearer {_token(account, expires)}"
    if not is_valid or expires <= account.clock.now():
        raise reject(401)


def _token(account: Account, expires: int) -> str:
    purpose = f"paypal token {expires} {account.options['token_version']} {client_secret(account)}"
    return f"{account.name}.{expires}.{derived_secret(account.name, purpose)}"


def _token_parts(request: Request) -> tuple[str, int]:
    token = request.headers.get("Authorization", "").removeprefix("Bearer ")
    name, _, suffix = token.partition(".")
    expires = suffix.partition(".")[0]
    return name, int(expires) if expires.isdecimal() else 0
