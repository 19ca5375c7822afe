"""Redact requests for a bug report. A value is kept only if its field and its format are listed."""

from __future__ import annotations

import hmac
import re
from collections.abc import Iterable
from contextlib import suppress
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import orjson

from orders.handlers.exchanges import Exchange

MAX_ITEMS = 10
MIN_SECRET_LENGTH = 6
WORD = r"[A-Za-z_.\[\]/-]{1,60}[0-9]?"
# Field names, in lower case without underscores, and the values that they may show.
ALLOWED_FIELDS = {
    r".*(status|type|typename|currency|currencycode)|object|intent|issue|param|field|kind|rel|op"
    r"|result|method|brand|channel|expand|usage|interval|errorclass|capturemethod|setupfutureusage"
    r"|authenticationflow|requestthreedsecure|shopperinteraction|recurringprocessingmodel": WORD,
    r"(error|decline|result|legacy|event|failure|refusalreason|response)?code|status": (
        rf"{WORD}|[0-9_]{{1,6}}"
    ),
    r"name|.*reason": r"[A-Z]+(_[A-Z]+)+|[a-z]+(_[a-z]+)+",
    r".*amount.*|value|quantity|fee|net|limit": r"-?[0-9]{1,7}(\.[0-9]{1,3})?",
    r"created|(created|updated|processed)at|(create|update)time": r"[0-9TZ:.+-]{10,32}",
    r"query": r'\s*(query|mutation|fragment)\b[^"]*\}\s*',
    r".*": r"true|false|",
}
FIELD_NAME = re.compile(r"(?:[A-Za-z_.\[\]-]|(?<![0-9])[0-9]){1,100}")
PATH_SEGMENT = re.compile(r"[a-z_.-]*(?:[A-Z][a-z]{3,})*|v[0-9]+|oauth2|[0-9]{4}-[0-9]{2}")
# In a message: URLs, emails, long numbers, and prefixed tokens or keys.
SENSITIVE = re.compile(
    r"https?://\S+|\S+@\S+|\b[0-9]{12,}\b|\b(?:[sprw]k|whsec|pm|tok|spt|cus|tokencc)_[\w*]+"
    r"|\w+_secret_\w+"
)


class Redactor:
    """Equal values get equal placeholders, so a reader can follow an id through the requests."""

    def __init__(self, key: str, secrets: Iterable[str]) -> None:
        self._key = key.encode()
        self._secrets = {secret for secret in secrets if len(secret) >= MIN_SECRET_LENGTH}

    def message(self, text: str) -> str:
        for secret in sorted(self._secrets, key=len, reverse=True):
            text = text.replace(secret, self._placeholder(secret))
        return SENSITIVE.sub(lambda match: self._placeholder(match[0]), text)

    def exchange(self, exchange: Exchange) -> dict[str, Any]:
        """Leave out the host and all headers, which name the account."""
        url = urlsplit(exchange.url)
        return {
            "method": exchange.method,
            "path": "/".join(self._keep_if(PATH_SEGMENT, part) for part in url.path.split("/")),
            "query": self._body(url.query),
            "request": self._body(exchange.request),
            "status": exchange.status or None,
            "request_id": exchange.request_id,
            "response": self._body(exchange.response),
        }

    def _body(self, body: str | bytes | None) -> Any:
        if not body:
            return None
        text = body.decode(errors="replace") if isinstance(body, bytes) else str(body)
        with suppress(orjson.JSONDecodeError):
            return self._value("", orjson.loads(text))
        if re.fullmatch(r"[\w%.\[\]-]+=[^\s=]\S*", text):
            return self._value("", dict(parse_qsl(text)))
        return f"<{len(text)} characters>"

    def _value(self, name: str, value: Any) -> Any:
        if isinstance(value, dict):
            return {
                self._keep_if(FIELD_NAME, key): self._value("" if name == "metadata" else key, item)
                for key, item in value.items()
            }
        if isinstance(value, list):
            omitted = [f"<{len(value) - MAX_ITEMS} more>"] if value[MAX_ITEMS:] else []
            return [self._value(name, item) for item in value[:MAX_ITEMS]] + omitted
        if value is None or isinstance(value, bool):
            return value
        field = "".join(re.findall(r"[a-z][a-z0-9]*", name.lower().replace("_", ""))[-1:])
        text = str(value)
        is_listed = any(
            re.fullmatch(names, field) and re.fullmatch(values, text)
            for names, values in ALLOWED_FIELDS.items()
        )
        return value if is_listed and self.message(text) == text else self._placeholder(text)

    def _keep_if(self, pattern: re.Pattern[str], text: str) -> str:
        return self.message(text) if pattern.fullmatch(text) else self._placeholder(text)

    def _placeholder(self, text: str) -> str:
        return f"<{hmac.new(self._key, text.encode(), 'sha256').hexdigest()[:8]}>"
