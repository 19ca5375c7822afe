"""Value objects for an idempotent request (`Claim`) and its response (`ActionResponse`)."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime, timedelta


@dataclass(frozen=True, slots=True, kw_only=True)
class Claim:
    """A request's claim on an idempotency key: the caller, the request and its origin.

    `fingerprint` is a hex SHA-256. `subject` is the id of the target resource, so that all requests
    for it can be found under any key. A request that creates its resource has no subject; `content`
    identifies its parameters instead, regardless of the caller.

    If `key` is derived, `sent_key` is the key as the caller sent it. `platform` labels the caller's
    software for support staff. `min_window` extends the replay window for this key.
    """

    merchant: str
    key: str
    actor: str
    fingerprint: str
    route: str
    subject: str
    request_id: str
    traceparent: str = ""
    content: str = ""
    sent_key: str = ""
    platform: str = ""
    min_window: timedelta | None = None

    @property
    def bound_to(self) -> str:
        """The value that no two generations of a key may share: the subject, or the content."""
        return self.subject or self.content or self.fingerprint


@dataclass(frozen=True, slots=True, kw_only=True)
class ActionResponse:
    """An HTTP response: its status, its body and the few headers needed to interpret them.

    A `final` response is stored and replayed byte for byte; any other reports the current state.
    `expires_at` is the end of a final response's replay window.
    """

    status: int
    body: bytes
    headers: dict[str, str] = field(default_factory=dict)
    final: bool = False
    replayed: bool = False
    expires_at: datetime | None = None
