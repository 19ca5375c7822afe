"""The common base of handlers that store credentials and send through `transport.py`."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from hashlib import sha256

import orjson
import structlog

from orders.handlers import transport
from orders.handlers.base import (
    ForgedEvent,
    Handler,
    Outcome,
    ProviderEventData,
    misconfigured,
)
from orders.handlers.credentials import CredentialSchema
from orders.handlers.history import EventHistory
from orders.models import Merchant, ProviderCredential
from orders.models.secrets import SecretUnreadable

log = structlog.get_logger(__name__)


class HttpHandler(Handler):
    """Loads a merchant's credentials, and provides the provider's session and clock.

    It is built inside the accepting transaction, so it must send nothing and import no SDK.
    """

    credential_schema: CredentialSchema
    # A path under `address` that returns JSON and a `Date` header for an unauthenticated GET.
    time_path = "/"

    def __init__(self, merchant: Merchant) -> None:
        self.merchant_id = merchant.id
        self.is_after_restore = merchant.restored_since is not None
        self.history = EventHistory(merchant.id, self.name)
        # Empty unless every required value is set and readable.
        self.secrets = self._read_secrets(merchant)
        digest = sha256(orjson.dumps([self.name, self.secrets], option=orjson.OPT_SORT_KEYS))
        self.credentials = digest.hexdigest() if self.secrets else ""
        # The simulator's URL, if one replaces all of the provider's hosts.
        self.api_base = transport.api_base(self.name)
        self.address = self.api_base or (self.default_api_base() if self.secrets else "")
        self.clock = transport.clock_at(self.address)

    def default_api_base(self) -> str:
        """Return the provider's own base URL for these `secrets`."""
        raise NotImplementedError

    @property
    def session(self) -> transport.ProviderSession:
        """The shared session for `address`."""
        return transport.session_at(self.address)

    @property
    def no_credentials(self) -> Outcome:
        """The outcome of a request that is not sent because `secrets` is empty."""
        message = f"The merchant has no usable {self.capabilities.label} credentials."
        return misconfigured(message)

    def ask_time(self) -> None:
        """Request the provider's time, without credentials."""
        if self.secrets:
            self.session.ask_time(self.time_path)

    def read_event(
        self, raw: bytes, headers: Mapping[str, str], *, now: datetime
    ) -> ProviderEventData:
        """Reject the call: subclasses implement `read_events`, which Sarvex prefers."""
        raise ForgedEvent("This handler reads events with read_events.", reason="unreadable")

    def _read_secrets(self, merchant: Merchant) -> dict[str, str]:
        try:
            values = ProviderCredential.of(merchant, self.name).values()
        except SecretUnreadable:
            log.exception("credentials_unreadable", merchant=merchant.id, handler=self.name)
            return {}
        return values if values.keys() >= set(self.credential_schema.required) else {}
