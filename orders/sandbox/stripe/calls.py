"""The request context passed to an endpoint."""

from __future__ import annotations

from dataclasses import dataclass, field

from .accounts import API_VERSION, Account
from .forms import Form
from .records import Record


@dataclass(slots=True)
class Call:
    account: Account
    id: str = ""  # the object id in the path
    form: Form = field(default_factory=dict)
    request_id: str | None = None  # None for changes made outside a request
    key: str | None = None
    wrong_amount: bool = False  # injected fault: use a different amount than requested
    version: str = API_VERSION  # starts with a date, so versions compare as text
    origin: str = ""  # the sandbox's own URL, for links to its pages

    @property
    def is_preview(self) -> bool:
        return self.version.partition(";")[0].endswith(".preview")

    @property
    def now(self) -> int:
        """Return the time by the sandbox's clock."""
        return self.account.clock.now()

    def save(self, record: Record) -> None:
        self.account.save(record)

    def emit(self, event_type: str, record: Record) -> None:
        """Record an event of this request."""
        self.account.emit(event_type, record, request_id=self.request_id, idempotency_key=self.key)
