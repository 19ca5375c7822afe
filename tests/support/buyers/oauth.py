"""OAuth tokens for tests that are not about the flow."""

from datetime import timedelta
from secrets import token_urlsafe

from django.utils import timezone

from orders.api.oauth.tokens import ACCESS_PREFIX
from orders.models import OAuthAccessToken
from orders.models.oauth import checksum


def token_for(connection, *, lifetime=timedelta(hours=1)):
    """Return a new access token of the connection."""
    token = ACCESS_PREFIX + token_urlsafe(32)
    OAuthAccessToken.objects.create(
        user=connection,
        token_checksum=checksum(token),
        scope="shop",
        expires=timezone.now() + lifetime,
    )
    return token
