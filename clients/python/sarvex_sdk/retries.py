"""The retry rules, for blocking and async code alike.

A flow is a generator that performs no I/O. It yields a request to send or the seconds to sleep, and
receives each request's response or network error. `transport` runs it.
"""

from __future__ import annotations

import json
import logging
import random
import re
import time
from collections.abc import Generator, Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import Any, NamedTuple, TypeVar

import httpx

from sarvex_sdk import errors
from sarvex_sdk.objects import to_object

log = logging.getLogger("sarvex_sdk")

FIRST_BACKOFF, MAX_BACKOFF = 0.25, 5.0  # seconds
MIN_TIMEOUT, MAX_TIMEOUT = 5.0, 60.0  # seconds for one response
ERRORS_BY_STATUS = {
    401: errors.AuthenticationError,
    402: errors.DeclinedError,
    403: errors.PermissionDeniedError,
    409: errors.ConflictError,
}
UNSENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout, httpx.ProxyError)
# Failures before Sarvex gets the request that no retry mends, by their message. A refused
# connection, an unknown host and an interrupted handshake are missing: a restart causes them too.
MISCONFIGURED: dict[type[httpx.RequestError], str] = {
    httpx.ConnectError: r"\[SSL: (?!UNEXPECTED_EOF)|[Cc]ertificate",
    httpx.ReadError: r"_ALERT_\w*(CERTIFICATE|UNKNOWN_CA)",  # TLS 1.3 rejects ours this late
    httpx.ProxyError: r"^40[137] ",
    httpx.LocalProtocolError: r"^Illegal ",
    httpx.UnsupportedProtocol: r"",
}


class Request(NamedTuple):
    method: str
    path: str
    params: Mapping[str, Any] | None
    content: bytes | None
    headers: Mapping[str, str]
    timeout: float


class Result(NamedTuple):
    body: Any
    is_replay: bool


T = TypeVar("T")
Flow = Generator[Request | float, Any, T]


@dataclass(kw_only=True)
class Call:
    """One call of the client, which can take several requests."""

    id: str  # random, and the same when the call is resumed
    ends_at: float  # on the monotonic clock
    shown_url: str = ""  # the caller has this link, so the call waits for the buyer
    is_in_doubt: bool = False  # a request may have taken effect
    backoff: float = field(default=FIRST_BACKOFF, init=False)

    def get(self, path: str, query: Mapping[str, Any] | None = None) -> Flow[Any]:
        return (yield from self.send("GET", path, query)).body

    def send(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Flow[Result]:
        """Repeat a request unchanged until its response is final. Raises `SarvexError`."""
        content, headers = None, dict(headers or {})
        if method == "POST":
            content, params = json.dumps(params or {}, default=_encode).encode(), None
            headers["Content-Type"] = "application/json"
        elif params:
            params = {name: _encode(value, strict=False) for name, value in params.items()}
        while True:
            timeout = min(max(self.ends_at - time.monotonic(), MIN_TIMEOUT), MAX_TIMEOUT)
            response = yield Request(method, path, params, content, headers, timeout)
            was_in_doubt = self.is_in_doubt or (method != "GET" and _is_diverted(response, path))
            self.is_in_doubt |= method != "GET" and not isinstance(response, UNSENT)
            try:
                _require_reachable(response)
                return _read(response, path)
            except (errors.AuthenticationError, errors.ConfigurationError) as error:
                if was_in_doubt:
                    received = response if isinstance(response, httpx.Response) else None
                    raise unknown(str(error), error.body, received) from error
                raise
            except errors.UnfinishedError as error:
                yield from self.wait(error)

    def wait(self, error: errors.UnfinishedError) -> Flow[None]:
        """Sleep before the next try, or raise `error` if the caller must act or time is up."""
        if isinstance(error, errors.BuyerActionRequiredError) and error.url != self.shown_url:
            raise error
        time_left = self.ends_at - time.monotonic()
        if error.retry_after >= time_left:
            raise error
        delay = max(error.retry_after, self.backoff) * random.uniform(1, 1.25)  # noqa: S311
        delay, self.backoff = min(delay, time_left), min(2 * self.backoff, MAX_BACKOFF)
        log.warning("%s Retrying in %.1f s.", error, delay)
        yield delay


def _encode(value: Any, *, strict: bool = True) -> Any:
    if isinstance(value, date):
        return value.isoformat()
    if strict:
        raise TypeError(f"{value!r} is not a JSON value. Amounts are integers in minor units.")
    return value


def _is_diverted(response: httpx.Response | httpx.RequestError, path: str) -> bool:
    """Whether it redirects to another page, as a proxy may after Sarvex's response was lost."""
    if isinstance(response, httpx.RequestError) or response.status_code in (301, 308):
        return False
    return (
        response.is_redirect and path not in response.headers.get("Location", "").partition("?")[0]
    )


def _require_reachable(response: httpx.Response | httpx.RequestError) -> None:
    """Raise if the request did not get to Sarvex's API, and a retry would not either."""
    advice = "Check base_url, the certificates and the proxy."
    if isinstance(response, httpx.RequestError):
        pattern = MISCONFIGURED.get(type(response))
        if pattern is not None and re.search(pattern, str(response)):
            message = f"Cannot reach Sarvex: {response!r}. {advice}"
            raise errors.ConfigurationError(message) from response
    elif response.is_redirect or response.status_code == 407:
        target = response.headers.get("Location", "").partition("?")[0]
        reason = f"{response.status_code} {response.reason_phrase} {target}".strip()
        raise errors.ConfigurationError(f"Cannot reach Sarvex: {reason}. {advice}", None, response)


def _read(response: httpx.Response | httpx.RequestError, path: str) -> Result:
    """Return a final success, or raise the error that the response stands for."""
    if isinstance(response, httpx.RequestError):
        raise unknown(f"Sarvex did not respond: {response!r}.") from response
    status = response.status_code
    if status == 200 and response.headers.get("Content-Type") == "application/zip":
        return Result(response.content, is_replay=False)
    try:
        body = response.json(object_hook=to_object)
    except ValueError:
        body = None
    fields = body.keys() if isinstance(body, dict) else set()
    if response.is_error and fields >= {"code", "detail", "retryable"}:
        raise _error(body, response)
    # A proxy can return any status, also after Sarvex has acted.
    if not response.is_success or not ("object" in fields or fields >= {"data", "next_cursor"}):
        raise unknown(f"A response with status {status} was not Sarvex's.", None, response)
    # Queueing a webhook is all that those routes do.
    if status == 202 and "/webhook-" not in path:
        raise pending(body, body, response)
    return Result(body, response.headers.get("Idempotent-Replayed") == "true")


def _error(problem: dict[str, Any], response: httpx.Response) -> errors.SarvexError:
    status, message = response.status_code, problem["detail"]
    if link := problem.get("buyer_url"):  # it can pay, so logs must not have it
        message = message.replace(link, "`body.buyer_url`")
    if problem["code"] == "checkout_in_progress" and problem.get("operation"):
        return pending(problem["operation"], problem, response)
    if problem["retryable"] or status == 429 or status >= 500:
        return unknown(message, problem, response)
    if problem["code"] == "idempotency_key_reused":
        return errors.IdempotencyError(message, problem, response)
    if problem["code"] in ("checkout_already_completed", "merchant_order_already_paid"):
        return errors.AlreadyPaidError(message, problem, response)
    return ERRORS_BY_STATUS.get(status, errors.InvalidRequestError)(message, problem, response)


def unknown(
    reason: str, body: dict[str, Any] | None = None, response: httpx.Response | None = None
) -> errors.OutcomeUnknownError:
    return errors.OutcomeUnknownError(f"No final result yet. {reason}", body, response)


def pending(
    operation: dict[str, Any], body: dict[str, Any], response: httpx.Response | None = None
) -> errors.UnfinishedError:
    """Return the error for an unfinished operation, which may be waiting for the buyer."""
    if action := operation.get("next_action"):
        return needs_buyer(action["url"], body, response)
    return unknown(f"{operation.get('id')} is {operation.get('status')}.", body, response)


def needs_buyer(
    url: str, body: dict[str, Any], response: httpx.Response | None = None
) -> errors.BuyerActionRequiredError:
    # The message omits the link, because logs must not have it.
    error = errors.BuyerActionRequiredError("The buyer must open `url` to pay.", body, response)
    error.url = url
    return error
