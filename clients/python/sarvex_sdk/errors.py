"""The client's exceptions. Only an `UnfinishedError` means that the call may still take effect."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import httpx

from sarvex_sdk.objects import SarvexObject

if TYPE_CHECKING:
    from sarvex_sdk.transport import Job


class SarvexError(Exception):
    """The base class. `body` has all fields of the response, such as `errors` or `operation`."""

    def __init__(
        self,
        message: str,
        body: dict[str, Any] | None = None,
        response: httpx.Response | None = None,
    ) -> None:
        super().__init__(message)
        self.body = SarvexObject(body or {})
        self.code: str | None = self.body.get("code")
        self.order_id: str | None = self.body.get("order_id")
        self.http_status = response.status_code if response else None
        self.headers = response.headers if response else httpx.Headers()
        self.request_id: str | None = self.headers.get("Request-Id")


class InvalidRequestError(SarvexError):
    """A parameter or payment token is invalid, or the object does not exist."""


class AuthenticationError(SarvexError):
    """The API key or signature was rejected. This says nothing about an earlier run's call."""


class ConfigurationError(SarvexError):
    """The call cannot reach Sarvex, and changed nothing. This says nothing about an earlier run."""


class PermissionDeniedError(SarvexError):
    """The API key's role or mandate does not allow the call."""


class ConflictError(SarvexError):
    """The object's state does not allow the call."""

    @property
    def confirm_with(self) -> dict[str, Any]:
        """The parameters with which the call proceeds on purpose. Empty if there are none."""
        return dict(self.body.get("confirm_with", {}))


class IdempotencyError(ConflictError):
    """The reference was used for a different call, which may have moved money."""


class AlreadyPaidError(ConflictError):
    """The order in `order_id` has paid, but this key cannot read it or it has another total."""


class DeclinedError(SarvexError):
    """The provider or bank declined. A checkout can be paid with another payment method."""

    @property
    def decline_code(self) -> str | None:
        return self.body.get("decline_code")


class OperationCancelledError(SarvexError):
    """The operation was cancelled, or undone after it had succeeded."""


class UnfinishedError(SarvexError):
    """The call has no final result. Resume it, or repeat it later with the same reference."""

    job: Job[Any]  # set by the transport

    def __reduce__(self) -> tuple[Any, ...]:
        """Task queues pickle errors. The copy has no connection, so it cannot be resumed."""
        state = {name: value for name, value in vars(self).items() if name != "job"}
        return type(self), self.args, state

    @property
    def retry_after(self) -> int:
        """The seconds that the response asked to wait."""
        seconds = self.headers.get("Retry-After", "")
        return int(seconds) if seconds.isdecimal() else 0

    def resume(self, *, deadline: float | None = None) -> Any:
        """Continue the call for `deadline` seconds. Return or raise as the call does."""
        return self.job.run(deadline)

    async def resume_async(self, *, deadline: float | None = None) -> Any:
        return await self.job.run_async(deadline)


class OutcomeUnknownError(UnfinishedError):
    """The deadline came before a final result. Money may have moved."""


class BuyerActionRequiredError(UnfinishedError):
    """The buyer must authenticate or pay at `url`. Give it only to them; `resume` waits."""

    url: str


class SignatureVerificationError(SarvexError):
    """A webhook is not from Sarvex, was changed, or is too old."""
