"""JSON in: read strictly, because two readers of one body must never see two things."""

from __future__ import annotations

import json
from collections import Counter
from email.message import Message
from typing import Any

import orjson
from django.conf import settings
from django.db import connection
from django.http import HttpRequest, UnreadablePostError

from orders.errors import Invalid, Refusal

# No body of ours goes deeper than four; whoever reads a body later may recurse into this.
DEEPEST = 32

JSON = "application/json"
STREAMED_BODY = "sarvex.streamed_body"


class MalformedJson(Refusal):
    """The body is not JSON that every reader reads alike."""

    code = "malformed_json"


class PayloadTooLarge(Refusal):
    """The body is larger than the service reads."""

    code = "payload_too_large"

    def headers(self) -> dict[str, str]:
        """Say that the connection ends here: what is left of the body is not read."""
        return {"Connection": "close"}


class IncompleteBody(Refusal):
    """The connection ended before the whole body had arrived."""


class UnsupportedMediaType(Refusal):
    """The body is not said to be JSON in UTF-8."""

    code = "unsupported_media_type"


def read_body(request: HttpRequest) -> Any:
    """Return the request's JSON body. A request without one is refused: silence asks for nothing.

    Refused too: another media type or charset, compression, invalid UTF-8, duplicate members, NaN
    and infinities, lone surrogates, NUL characters, and anything over 256 KiB.

    Raises:
        Invalid: there is no body.
        IncompleteBody, MalformedJson, PayloadTooLarge, UnsupportedMediaType
    """
    raw = read_raw(request)
    if not raw:
        # A chunked body that was cut off before its first byte looks the same.
        message = (
            "The request body is empty. Send a JSON object, or {} if there are no fields to send."
        )
        raise Invalid(message, errors={"body": [message]})
    _refuse_other_media(request)
    return parse(raw)


def read_optional_body(request: HttpRequest) -> Any:
    """Return the request's JSON body as `read_body` does, or an empty object when there is none.

    Only for routes that mean the same whatever the body would have said.
    """
    raw = read_raw(request)
    if not raw:
        return {}
    _refuse_other_media(request)
    return parse(raw)


def announces_no_body(request: HttpRequest) -> bool:
    """Whether the headers prove that no body was sent, so that none can have been lost."""
    length = request.META.get("CONTENT_LENGTH") or "0"
    return length.isdecimal() and int(length) == 0 and not _is_streamed(request)


def parse(raw: bytes) -> Any:
    """Return the value of a strict JSON text. Raises `MalformedJson`."""
    try:
        value = orjson.loads(raw)
        if raw.count(b"{") + raw.count(b"[") > DEEPEST and _is_deeper(value, DEEPEST):
            raise MalformedJson(
                f"The request body must not be nested more than {DEEPEST} levels deep."
            )
        _DUPLICATE_CHECK.decode(raw.decode())
    except ValueError as error:  # of orjson, or of an integer longer than Python reads
        raise MalformedJson(f"The request body is not valid JSON: {error}.") from error
    if b"\\u0000" in raw and _has_nul(value):
        raise MalformedJson("Strings must not contain NUL characters.")
    return value


def read_raw(request: HttpRequest) -> bytes:
    """Return the body's bytes, 256 KiB at the most, and all that were announced.

    The web server ends a body that broke off like a whole one. What its sender announced is the
    only thing that tells them apart, and a chunked body announces nothing.

    Raises:
        IncompleteBody, PayloadTooLarge
    """
    # A body comes as slowly as its sender likes: no database connection waits for it.
    connection.close()
    most = settings.DATA_UPLOAD_MAX_MEMORY_SIZE
    length = request.META.get("CONTENT_LENGTH") or ""
    declared_length = int(length) if length.isdecimal() else 0
    if declared_length > most:
        raise PayloadTooLarge(f"The request body must not exceed {most} bytes.")
    try:
        raw = request.body if declared_length else _read_stream(request, most + 1)
    except (UnreadablePostError, OSError) as error:  # as other web servers tell of it
        raise IncompleteBody(
            "The request body is incomplete. The request was not processed."
        ) from error
    if len(raw) < declared_length:
        raise IncompleteBody(
            f"The request body is incomplete: received {len(raw)} of {declared_length} bytes. The"
            " request was not processed."
        )
    if len(raw) > most:
        raise PayloadTooLarge(f"The request body must not exceed {most} bytes.")
    return raw


def _is_streamed(request: HttpRequest) -> bool:
    """Whether a body of unknown length may follow. From HTTP/2 on, that takes no header."""
    if request.META.get("HTTP_TRANSFER_ENCODING"):
        return True
    is_http_1 = request.META.get("SERVER_PROTOCOL", "").startswith("HTTP/1")
    return not is_http_1 and not request.META.get("CONTENT_LENGTH")


def _read_stream(request: HttpRequest, most: int) -> bytes:
    """Return a body of unknown length, which Django would treat as empty."""
    if not _is_streamed(request):
        return b""
    # The stream can be read only once, and a signature check reads it before the view does.
    if STREAMED_BODY not in request.META:
        request.META[STREAMED_BODY] = request.META["wsgi.input"].read(most)
    raw: bytes = request.META[STREAMED_BODY]
    return raw


def _refuse_other_media(request: HttpRequest) -> None:
    media_type = request.META.get("CONTENT_TYPE") or "application/octet-stream"
    if media_type != JSON and not _means_json(media_type):
        raise UnsupportedMediaType("Send the body as application/json in UTF-8.")
    encoding = request.META.get("HTTP_CONTENT_ENCODING", "identity").lower()
    if encoding != "identity":
        raise UnsupportedMediaType("Send the body without a Content-Encoding.")


def _means_json(media_type: str) -> bool:
    """Whether a media type with parameters, in whatever case, says JSON in UTF-8."""
    message = Message()
    message["content-type"] = media_type
    charset = str(message.get_param("charset") or "utf-8").lower()
    return message.get_content_type() == JSON and charset in {"utf-8", "utf8"}


def _without_duplicates(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = dict(pairs)
    if len(members) != len(pairs):
        twice, _ = Counter(name for name, _ in pairs).most_common(1)[0]
        raise MalformedJson(f"Duplicate field: {twice[:100]!r}.")
    return members


_DUPLICATE_CHECK = json.JSONDecoder(object_pairs_hook=_without_duplicates)


def _is_deeper(value: Any, deepest: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    inner = value.values() if isinstance(value, dict) else value
    return deepest == 0 or any(_is_deeper(child, deepest - 1) for child in inner)


def _has_nul(value: Any) -> bool:
    if isinstance(value, str):
        return "\0" in value
    if isinstance(value, dict):
        return any(_has_nul(name) or _has_nul(member) for name, member in value.items())
    return isinstance(value, list) and any(_has_nul(member) for member in value)
