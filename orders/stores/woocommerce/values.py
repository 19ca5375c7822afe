"""Convert WooCommerce's amounts and HTML. A malformed value raises `ValueError`."""

from __future__ import annotations

import html
import re
from decimal import ROUND_HALF_UP, Decimal

from django.core.exceptions import ValidationError
from django.core.validators import URLValidator
from django.utils.encoding import iri_to_uri
from django.utils.html import strip_tags

from orders.base import storable
from orders.base.tracking_links import MAX_URL_LENGTH
from orders.currencies import get_currency

NUMBER = re.compile(r"-?(\d{1,18}(\.\d{0,20})?|\.\d{1,20})")


def decimal(value: object) -> Decimal:
    if not NUMBER.fullmatch(str(value)):
        raise ValueError("Not a decimal number.")
    return Decimal(str(value))


def major(amount: int, currency: str) -> Decimal:
    return Decimal(amount).scaleb(-get_currency(currency).exponent)


def exact_minor(value: object, currency: str) -> int | None:
    """Return minor units, or None if that would need rounding."""
    units = decimal(value).scaleb(get_currency(currency).exponent)
    return int(units) if units == int(units) else None


def minor(value: object, currency: str) -> int:
    """Return minor units, rounded where the store has more decimals than the currency."""
    return int(decimal(value).scaleb(get_currency(currency).exponent).quantize(1, ROUND_HALF_UP))


def plain_name(markup: object, *, max_length: int = 200) -> str:
    """Return a title as text. WordPress stores some with entities, and some without."""
    return storable.text(" ".join(html.unescape(str(markup or "")).split()), max_length=max_length)


def plain_text(markup: object, *, max_length: int = 500) -> str:
    return plain_name(strip_tags(str(markup or "")[:10_000]), max_length=max_length)


def tracking_link(value: object) -> str | None:
    """WooCommerce saves any text as the link."""
    text = str(value or "").strip()
    try:
        URLValidator(schemes=["https", "http"])(text)
    except ValidationError:
        return None
    url = iri_to_uri(text)
    return url if len(url) <= MAX_URL_LENGTH else None
