"""The SDK's GraphQL client, bound to Sarvex's session. Imported on first use."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from datetime import datetime
from typing import Any

import requests

from orders.handlers.transport import ProviderSession, response_date

# The SDK warns about its own deprecated classes while it is imported.
with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
    from braintree import Configuration
    from braintree.util.graphql_client import GraphQLClient


class _Configuration(Configuration):  # type: ignore[misc]
    url: str

    def base_url(self) -> str:
        return self.url

    def graphql_base_url(self) -> str:
        return f"{self.url}/graphql"


class SessionClient(GraphQLClient):  # type: ignore[misc]
    """Sends each query once, and keeps the status and time of the last response."""

    def __init__(self, session: ProviderSession, url: str, secrets: Mapping[str, str]) -> None:
        config = _Configuration(
            secrets["environment"],
            merchant_id=secrets["merchant_id"],
            public_key=secrets["public_key"],
            private_key=secrets["private_key"],
            http_strategy=lambda *_: self,
        )
        config.url = url
        super().__init__(config)
        self.session = session
        self.status = 0
        self.answered_at: datetime | None = None

    def http_do(self, verb: str, url: str, headers: dict[str, Any], body: str) -> tuple[int, bytes]:
        """Return every body as a success: the SDK discards it for any other status."""
        response = self.session.send(requests.Request(verb, url, headers, data=body).prepare())
        self.status, self.answered_at = response.status_code, response_date(response.headers)
        return 200, response.content

    @staticmethod
    def raise_exception_for_graphql_error(response: object) -> None:
        """Keep the response: the SDK would raise even if it also contains a new transaction."""
