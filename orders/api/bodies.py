"""Parse JSON request bodies strictly, so that no two parsers can read one differently."""

from __future__ import annotations

import json
from collections import Counter
from email.message import Message
from typing import Any

import orjson
from django.conf import settings
from django.db import connection
from django.http import HttpRequest, UnreadablePostError

from orders.errors import Invalid, ServiceError

# Valid bodies have at most four levels. The limit protects later code that recurses.
MAX_DEPTH = 32

JSON = "application/json"
STREAMED_BODY = "sarvex.streamed_body"


class MalformedJson(ServiceError):
    """The body is invalid or ambiguous JSON."""

    code = "malformed_json"


class PayloadTooLarge(ServiceError):
    """The body exceeds the size limit."""

    code = "payload_too_large"

    def headers(self) -> dict[str, str]:
        """Close the connection, because the rest of the body is not read."""
        return {"Connection": "close"}


class IncompleteBody(ServiceError):
    """The connection ended before the whole body had arrived."""


class UnsupportedMediaType(ServiceError):
    """The headers do not declare uncompressed JSON in UTF-8."""

    code = "unsupported_media_type"


def read_body(request: HttpRequest) -> Any:
    """Return the request's JSON body. An empty body is an error, and never means `{}`.

    Also rejects other media types and charsets, compression, invalid UTF-8, duplicate fields, NaN
    and infinities, lone surrogates, NUL characters, and bodies over 256 KiB.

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
    _require_json(request)
    return parse(raw)


def read_optional_body(request: HttpRequest) -> Any:
    """Like `read_body`, but return an empty object if there is no body.

    Use this only for routes whose effect does not depend on the body.
    """
    raw = read_raw(request)
    if not raw:
        return {}
    _require_json(request)
    return parse(raw)


def declares_no_body(request: HttpRequest) -> bool:
    """Whether the headers prove that no body was sent, so that none can have been lost."""
    length = request.META.get("CONTENT_LENGTH") or "0"
    return length.isdecimal() and int(length) == 0 and not _is_streamed(request)


def parse(raw: bytes) -> Any:
    """Return the value of a strict JSON text. Raises `MalformedJson`."""
    try:
        value = orjson.loads(raw)
        if raw.count(b"{") + raw.count(b"[") > MAX_DEPTH and _is_deeper(value, MAX_DEPTH):
            raise MalformedJson(
                f"The request body must not be nested more than {MAX_DEPTH} levels deep."
            )
        _DUPLICATE_CHECK.decode(raw.decode())
    except ValueError as error:  # from orjson, or from Python's limit on an integer's digits
        raise MalformedJson(f"The request body is not valid JSON: {error}.") from error
    if b"\\u0000" in raw and _has_nul(value):
        raise MalformedJson("Strings must not contain NUL characters.")
    return value


def set_body(request: HttpRequest, body: bytes) -> None:
    """Set `request.body`, for which Django has no setter."""
    request._body = body  # noqa: SLF001


def read_raw(request: HttpRequest) -> bytes:
    """Return the complete body, of at most 256 KiB.

    The web server does not report a truncated body. Only Content-Length reveals one, and a chunked
    body has no such header.

    Raises:
        IncompleteBody, PayloadTooLarge
    """
    # Do not hold a database connection while waiting for a slow client.
    connection.close()
    max_bytes = settings.DATA_UPLOAD_MAX_MEMORY_SIZE
    length = request.META.get("CONTENT_LENGTH") or ""
    declared_length = int(length) if length.isdecimal() else 0
    if declared_length > max_bytes:
        raise PayloadTooLarge(f"The request body must not exceed {max_bytes} bytes.")
    try:
        raw = request.body if declared_length else _read_stream(request, max_bytes + 1)
    except (UnreadablePostError, OSError) as error:  # how other web servers report truncation
        raise IncompleteBody(
            "The request body is incomplete. The request was not processed."
        ) from error
    if len(raw) < declared_length:
        raise IncompleteBody(
            f"The request body is incomplete: received {len(raw)} of {declared_length} bytes. The"
            " request was not processed."
        )
    if len(raw) > max_bytes:
        raise PayloadTooLarge(f"The request body must not exceed {max_bytes} bytes.")
    return raw


def _is_streamed(request: HttpRequest) -> bool:
    """Whether a body of unknown length may follow. From HTTP/2 on, that takes no header."""
    if request.META.get("HTTP_TRANSFER_ENCODING"):
        return True
    is_http_1 = request.META.get("SERVER_PROTOCOL", "").startswith("HTTP/1")
    return not is_http_1 and not request.META.get("CONTENT_LENGTH")


def _read_stream(request: HttpRequest, max_bytes: int) -> bytes:
    """Return a body of unknown length, which Django would treat as empty."""
    if not _is_streamed(request):
        return b""
    # The stream can be read only once, and a signature check reads it before the view does.
    if STREAMED_BODY not in request.META:
        request.META[STREAMED_BODY] = request.META["wsgi.input"].read(max_bytes)
    raw: bytes = request.META[STREAMED_BODY]
    return raw


def _require_json(request: HttpRequest) -> None:
    media_type = request.META.get("CONTENT_TYPE") or "application/octet-stream"
    if media_type != JSON and not _is_json(media_type):
        raise UnsupportedMediaType("Send the body as application/json in UTF-8.")
    encoding = request.META.get("HTTP_CONTENT_ENCODING", "identity").lower()
    if encoding != "identity":
        raise UnsupportedMediaType("Send the body without a Content-Encoding.")


def _is_json(media_type: str) -> bool:
    """Whether a Content-Type, with any parameters and in any case, is JSON in UTF-8."""
    message = Message()
    message["content-type"] = media_type
    charset = str(message.get_param("charset") or "utf-8").lower()
    return message.get_content_type() == JSON and charset in {"utf-8", "utf8"}


def _without_duplicates(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    fields = dict(pairs)
    if len(fields) != len(pairs):
        duplicate, _ = Counter(name for name, _ in pairs).most_common(1)[0]
        raise MalformedJson(f"Duplicate field: {duplicate[:100]!r}.")
    return fields


_DUPLICATE_CHECK = json.JSONDecoder(object_pairs_hook=_without_duplicates)


def _is_deeper(value: Any, max_depth: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    inner = value.values() if isinstance(value, dict) else value
    return max_depth == 0 or any(_is_deeper(child, max_depth - 1) for child in inner)


def _has_nul(value: Any) -> bool:
    if isinstance(value, str):
        return "\0" in value
    if isinstance(value, dict):
        return any(_has_nul(name) or _has_nul(item) for name, item in value.items())
    return isinstance(value, list) and any(_has_nul(item) for item in value)
