"""django-oauth-toolkit's models. Wherever it says `user`, Sarvex has a `Connection`."""

from __future__ import annotations

from hashlib import sha256
from typing import Any

from django.db import models
from oauth2_provider import models as toolkit
from oauth2_provider.generators import generate_client_secret

from orders.models.buyer_accounts import Connection


def checksum(secret: str) -> str:
    """Return the digest to store for a token or a client secret. Both are long and random."""
    return sha256(secret.encode()).hexdigest()


class OAuthClient(toolkit.AbstractApplication):  # type: ignore[misc]
    """An assistant that has registered, or whose metadata document was fetched."""

    # Always null: no one owns a client.
    user = models.ForeignKey(
        Connection, models.CASCADE, related_name="+", null=True, blank=True, db_index=False
    )
    # The toolkit would run a password hasher for every anonymous registration.
    client_secret = models.CharField(max_length=255, default=generate_client_secret)

    def save(self, *args: Any, **kwargs: Any) -> None:
        if self._state.adding:
            self.client_secret = checksum(self.client_secret)
        super().save(*args, **kwargs)

    def get_allowed_schemes(self) -> list[str]:
        """Allow its own. `is_allowed_redirect` checks each URI at registration and at each use."""
        return [uri.partition(":")[0] for uri in self.redirect_uris.split()]


class OAuthCode(toolkit.AbstractGrant):  # type: ignore[misc]
    user = models.ForeignKey(Connection, models.CASCADE, related_name="+", db_index=False)


class OAuthAccessToken(toolkit.AbstractAccessToken):  # type: ignore[misc]
    # Null in the token with which a client reads or deletes its registration.
    user = models.ForeignKey(Connection, models.CASCADE, related_name="+", null=True)


class OAuthRefreshToken(toolkit.AbstractRefreshToken):  # type: ignore[misc]
    user = models.ForeignKey(Connection, models.CASCADE, related_name="+")
    token_checksum = toolkit.TokenChecksumField(max_length=64, unique=True)

    class Meta:
        indexes = [models.Index(fields=["token_family"], name="refresh_tokens_by_family")]


class OAuthUnused(models.Model):  # noqa: DJ008
    """A placeholder for ID tokens and device grants: the toolkit needs a model for them."""
