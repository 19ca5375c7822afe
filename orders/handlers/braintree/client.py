"""Queries, mutations and searches with one merchant's keys."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import datetime
from typing import Any

from orders.handlers import transport
from orders.handlers.base import misconfigured
from orders.handlers.braintree import queries
from orders.handlers.braintree.errors import UNREADABLE, Failure, Reply
from orders.handlers.braintree.transactions import Transaction

Node = dict[str, Any]


class Client:
    """Serves one handler call. Methods raise `Failure`, or one of `MALFORMED`."""

    def __init__(self, url: str, secrets: Mapping[str, str]) -> None:
        self._base_url, self._secrets = url, secrets
        self.has_keys = secrets.get("api_request_key") == "true"
        self.requires_3ds = secrets.get("require_three_d_secure") == "true"
        # Braintree's time at the first response.
        self.began_at: datetime | None = None
        # Whether the last mutation also returned errors, so that a null field may have failed.
        self.has_partial_result = False

    def mutate(self, document: str, fields: Node, *, key: str = "") -> Node:
        """Send a mutation once and return its object, even if the response also has errors."""
        has_key = bool(key) and self.has_keys
        response = self._send(
            document, {"input": fields | ({"apiRequestKey": key} if has_key else {})}
        )
        node = _only_value(_only_value(response.data))
        if not isinstance(node, dict) or response.status >= 500:
            raise Failure(response.outcome(has_key=has_key))
        self.has_partial_result = bool(response.errors)
        return node

    def read(self, document: str, path: str, **variables: Any) -> Any:
        """Return the value at a dotted path. Only the card's details may have errors."""
        response = self._send(document, variables)
        errors = [
            e for e in response.errors if "paymentMethodSnapshot" not in (e.get("path") or ())
        ]
        if errors or response.data is None or response.status != 200:
            raise Failure(response.outcome())
        value = response.data
        for name in path.split("."):
            value = value[name]
        return value

    def pages(self, document: str, path: str, **variables: Any) -> Iterator[Node]:
        """Yield the nodes of every page of a connection."""
        cursors: list[str | None] = [None]
        while True:
            page = self.read(document, path, after=cursors[-1], **variables)
            yield from (edge["node"] for edge in page["edges"])
            if page["pageInfo"]["hasNextPage"] is False:
                return
            if page["pageInfo"]["endCursor"] in cursors:
                raise Failure(UNREADABLE)
            cursors.append(page["pageInfo"]["endCursor"])

    def search(self, **criteria: Any) -> list[Transaction]:
        """Return the matching transactions. The search can lag by an undocumented time."""
        nodes = self.pages(queries.TRANSACTIONS, "search.transactions", input=criteria)
        return [Transaction(node) for node in nodes]

    def transaction(self, legacy_id: str, document: str = queries.TRANSACTION) -> Transaction:
        """Read a transaction directly. Global ids are opaque, so Braintree converts the id."""
        global_id = self.read(queries.GLOBAL_ID, "idFromLegacyId", id=legacy_id)
        transaction = self.node(global_id, document)
        if transaction.reference != legacy_id:
            raise Failure(UNREADABLE)
        return transaction

    def node(self, global_id: str, document: str = queries.TRANSACTION) -> Transaction:
        """Read a transaction by its global id."""
        return Transaction(self.read(document, "node", id=global_id))

    def _send(self, document: str, variables: Node) -> Reply:
        if not self._secrets:
            raise Failure(misconfigured("The merchant has no usable Braintree credentials."))
        from orders.handlers.braintree.sdk import SessionClient

        sdk = SessionClient(transport.session_at(self._base_url), self._base_url, self._secrets)
        try:
            body = sdk.query(document, variables)
        except Exception as error:  # noqa: BLE001 (classified by whether a response arrived)
            if not sdk.status:
                raise Failure(transport.no_response_outcome(error, "Braintree")) from None
            body = None
        self.began_at = self.began_at or sdk.answered_at
        if not isinstance(body, dict):
            raise Failure(Reply(sdk.status, None, [], "").outcome())
        extensions = body.get("extensions")
        request_id = extensions.get("requestId") if isinstance(extensions, dict) else None
        return Reply(sdk.status, body.get("data"), body.get("errors") or [], str(request_id or ""))


def _only_value(value: object) -> object:
    return next(iter(value.values()), None) if isinstance(value, dict) else None
