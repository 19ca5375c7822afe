"""Read an HTTP response past any interim responses."""

from __future__ import annotations

from http import HTTPStatus
from http.client import HTTPResponse


class FinalResponse(HTTPResponse):
    """Skips every interim response, such as 103 (RFC 9110, 15.2). Python skips only 100."""

    def _read_status(self) -> tuple[str, int, str]:
        version, status, reason = super()._read_status()  # type: ignore[misc]
        is_interim = HTTPStatus.SWITCHING_PROTOCOLS < status < HTTPStatus.OK
        return version, HTTPStatus.CONTINUE if is_interim else status, reason
