"""Sarvex's additions to the toolkit's rules: live connections, and refreshes that can be retried.

The toolkit serves a repeated refresh from stored plaintext tokens. Sarvex stores only hashes, so
it derives the new tokens from the presented one, and a repeat derives the same tokens again.
"""

from __future__ import annotations

import secrets
from datetime import timedelta
from typing import Any

from django.db import transaction
from django.utils import timezone
from django.utils.crypto import constant_time_compare, salted_hmac
from oauth2_provider.oauth2_validators import OAuth2Validator
from oauthlib.oauth2 import InvalidGrantError

from orders.api.oauth.clients import is_allowed_redirect
from orders.api.oauth.tokens import ACCESS_PREFIX, REFRESH_PREFIX, live_connections
from orders.models import Connection, OAuthAccessToken, OAuthRefreshToken
from orders.models.oauth import checksum


def new_access_token(request: Any) -> str:
    return _new_token(ACCESS_PREFIX, request)


def new_refresh_token(request: Any) -> str:
    return _new_token(REFRESH_PREFIX, request)


def _new_token(prefix: str, request: Any) -> str:
    if request.grant_type == "refresh_token":
        return prefix + salted_hmac(prefix, request.refresh_token, algorithm="sha256").hexdigest()
    return prefix + secrets.token_hex(32)


def _is_live(connection: Connection) -> bool:
    return live_connections().filter(id=connection.id).exists()


class Validator(OAuth2Validator):  # type: ignore[misc]
    """Every `request` is oauthlib's, and its `user` is a `Connection`."""

    def _check_secret(self, provided_secret: str, stored_secret: str) -> bool:
        return constant_time_compare(checksum(provided_secret), stored_secret)

    def validate_redirect_uri(self, client_id: str, redirect_uri: str, request: Any) -> bool:
        return is_allowed_redirect(redirect_uri) and super().validate_redirect_uri(
            client_id, redirect_uri, request
        )

    def validate_code(self, client_id: str, code: str, client: Any, request: Any) -> bool:
        return super().validate_code(client_id, code, client, request) and _is_live(request.user)

    def validate_refresh_token(self, refresh_token: str, client: Any, request: Any) -> bool:
        is_valid = super().validate_refresh_token(refresh_token, client, request)
        return is_valid and _is_live(request.user)

    @transaction.atomic
    def save_bearer_token(self, token: dict[str, Any], request: Any) -> None:
        if request.grant_type != "refresh_token":
            super().save_bearer_token(token, request)
            return
        presented = request.refresh_token_instance
        locked = OAuthRefreshToken.objects.select_for_update().filter(id=presented.id).first()
        successor = OAuthAccessToken.objects.filter(source_refresh_token=presented)
        if locked is not None and locked.revoked is None:
            super().save_bearer_token(token, request)
            return
        # A repeat. It may come after the access token has expired, or under a new SECRET_KEY.
        self._check_and_set_request_resource(request)
        refresh_tokens = OAuthRefreshToken.objects.filter(access_token__in=successor, revoked=None)
        if not refresh_tokens.update(token_checksum=checksum(token["refresh_token"])):
            raise InvalidGrantError(request=request)
        expires = timezone.now() + timedelta(seconds=token["expires_in"])
        successor.update(token_checksum=checksum(token["access_token"]), expires=expires)

    def revoke_token(self, token: str, token_type_hint: str | None, request: Any) -> None:
        """Also revoke the successor of a refresh token, which the client may not have received."""
        super().revoke_token(token, token_type_hint, request)
        tokens = OAuthRefreshToken.objects.filter(application=request.client)
        if refresh_token := tokens.filter(token_checksum=checksum(token)).first():
            OAuthRefreshToken.revoke_family(refresh_token.token_family)
