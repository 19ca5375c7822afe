"""Validate OAuth requests before they reach the toolkit."""

from __future__ import annotations

from collections.abc import Iterable

from django.conf import settings
from django.http import HttpRequest, QueryDict


class InvalidParameter(Exception):
    """The message names the parameter, and never quotes its value."""


def lacks_https(request: HttpRequest) -> bool:
    return not (request.is_secure() or settings.SARVEX_INSECURE_HTTP)


def known_parameters(sent: QueryDict, names: Iterable[str]) -> dict[str, str]:
    """Return those of the named parameters that have a value. Raises `InvalidParameter`.

    oauthlib makes any parameter an attribute of its request, so it must get no others. `scope` is
    never among them: there is only one, and clients ask for their own, such as `offline_access`.
    """
    parameters = {}
    for name in names:
        values = set(sent.getlist(name)) - {""}
        if len(values) > 1 or not all(value.isprintable() for value in values):
            raise InvalidParameter(f"{name} must be one line of text, and be sent once.")
        if values:
            parameters[name] = values.pop()
    return parameters
