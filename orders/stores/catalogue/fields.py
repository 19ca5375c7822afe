"""Validate and normalise catalogue fields, for the API, the pages and the import."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from decimal import Decimal
from functools import partial
from typing import Any

from orders import currencies
from orders.base.discount_codes import without_marks
from orders.base.geography.addresses import (
    missing_fields,
    state_conflict,
    store_address,
    wrong_fields,
)
from orders.base.geography.communities import community_code
from orders.base.geography.countries import NEEDS_STATE, countries, country_code, state_code
from orders.base.typed_text import plain_digits

MAX_STOCK = 1_000_000_000
MAX_DESCRIPTION_LENGTH = 5000
MAX_OPTIONS = 10
MAX_TAGS, MAX_TAG_LENGTH = 300, 255
AMOUNTS = frozenset(
    {
        "unit_amount",
        "regular_amount",
        "sale_amount",
        "amount",
        "free_from",
        "amount_off",
        "minimum_subtotal",
    }
)

_CONTROL = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ud800-\udfff]")
_URL = re.compile(r"https?://[^\s/?#]+\S*", re.IGNORECASE)


def clean(field: str, value: Any, currency: str) -> Any:
    """Return the value to store. Raises `ValueError` with a message for the merchant."""
    if value is None:
        return None
    if field in AMOUNTS:
        return _amount(value, currency)
    return _CLEANERS[field](value) if field in _CLEANERS else value


def normal_code(code: str) -> str:
    """Return a discount code as it is stored."""
    return without_marks(code).upper()


def known_state(country: str, text: str) -> str:
    """Return the code of a state that is given by its code or name. Raises `ValueError`."""
    if code := state_code(country, text) or community_code(country, text):
        return code
    if country in NEEDS_STATE:
        raise ValueError(f"{text.strip()[:100]!r} is not a state or province of {country}.")
    if code := _state(text):  # the data set lacks some countries' states
        return code
    raise ValueError("Must not be empty.")


def pickup_address_errors(address: Mapping[str, str]) -> dict[str, str]:
    """Return a message by field, unless the address has a street and a clear tax region."""
    missing = [name for name in missing_fields(address) if name in ("line1", "state", "country")]
    errors = state_conflict(address) | dict.fromkeys(wrong_fields(address), "Not a valid value.")
    return errors | dict.fromkeys(missing, "This field is required.")


def _pickup_address(address: Mapping[str, str]) -> dict[str, str]:
    if errors := pickup_address_errors(address):
        raise ValueError(" ".join(f"{name}: {message}" for name, message in errors.items()))
    return {name: _line(text, max_length=200) for name, text in store_address(address).items()}


def _amount(amount: int, currency: str) -> int:
    step = currencies.get_currency(currency).step
    if amount < 0:
        raise ValueError("Must not be negative.")
    if amount > currencies.MAX_AMOUNT:
        limit = currencies.MAX_AMOUNT - currencies.MAX_AMOUNT % step
        raise ValueError(f"Must be at most {currencies.format_amount(limit, currency)}.")
    if amount % step:
        raise ValueError(f"Must be a multiple of {currencies.format_amount(step, currency)}.")
    return amount


def _text(text: str, *, max_length: int) -> str:
    text = text.strip()
    if len(text) > max_length:
        raise ValueError(f"Must be at most {max_length:,} characters, not {len(text):,}.")
    if _CONTROL.search(text):
        raise ValueError("Must not contain control characters.")
    return text


def _identifier(text: str, *, max_length: int) -> str:
    text = _text(text, max_length=max_length)
    if not text:
        raise ValueError("Must not be empty.")
    if not text.isprintable():
        raise ValueError("Must be one line, without tabs or invisible characters.")
    return text


def _name(text: str) -> str:
    if name := _text(" ".join(text.split()), max_length=200):
        return name
    raise ValueError("Must not be empty.")


def _url(text: str) -> str:
    url = _text(text, max_length=2000)
    if url and not _URL.fullmatch(url):
        raise ValueError("Must be an https:// or http:// URL without spaces.")
    return url


def _line(text: str, *, max_length: int) -> str:
    return _text(" ".join(text.split()), max_length=max_length)


def _tax_class(text: str) -> str:
    """Spell "Reduced rate", WooCommerce's `reduced-rate` and `reduced` the same way."""
    words = re.findall(r"[^\s_-]+", unicodedata.normalize("NFKC", text).lower().rstrip(". "))
    name = _text("-".join(words).removesuffix("-rate"), max_length=100)
    return "" if name == "standard" else name


def _options(options: Mapping[str, str]) -> dict[str, str]:
    if len(options) > MAX_OPTIONS:
        raise ValueError(f"Must have at most {MAX_OPTIONS} options.")
    cleaned = {
        _line(name, max_length=100): _line(value, max_length=200) for name, value in options.items()
    }
    if not all([*cleaned, *cleaned.values()]):
        raise ValueError("Each option needs a name and a value, such as Size and M.")
    return cleaned


def _tags(texts: Iterable[str]) -> list[str]:
    """Drop empty and repeated tags."""
    lines = (_line(text, max_length=MAX_TAG_LENGTH) for text in texts)
    tags = {tag.casefold(): tag for tag in lines if tag}
    if len(tags) > MAX_TAGS:
        raise ValueError(f"Must have at most {MAX_TAGS} tags.")
    return list(tags.values())


def split_tags(text: str) -> list[str]:
    return re.split(r"[,;|\n，、،]", text)


def _gtin(text: str) -> str:
    digits = re.sub(r"[\s-]", "", plain_digits(text))
    if not re.fullmatch("|[0-9]{8}|[0-9]{12,14}", digits):
        raise ValueError("Must be a GTIN, EAN, UPC or ISBN of 8, 12, 13 or 14 digits.")
    if sum(int(digit) * (3 if index % 2 else 1) for index, digit in enumerate(digits[::-1])) % 10:
        raise ValueError("Its check digit is wrong. Compare it with the barcode.")
    return digits


def _stock(count: int) -> int:
    if not 0 <= count <= MAX_STOCK:
        raise ValueError(f"Must be from 0 to {MAX_STOCK:,}.")
    return count


def _sale_time(moment: datetime) -> datetime:
    if not 1 < moment.year < 9999:  # it could overflow in the merchant's time zone
        raise ValueError("The year is out of range. Leave the date empty for no limit.")
    return moment


def _max_uses(count: int) -> int:
    if not 1 <= count <= MAX_STOCK:
        raise ValueError(f"Must be from 1 to {MAX_STOCK:,}.")
    return count


def _country(text: str) -> str:
    if (code := country_code(text)) and code in countries():
        return code
    if code == "EU":
        raise ValueError("List each EU country separately.")
    raise ValueError(f"{text.strip()[:100]!r} is not a country. Use a code such as US, or a name.")


def split_countries(text: str) -> list[str]:
    """Split a list of names or codes. Only codes can be separated by spaces alone."""
    names: list[str] = []
    for part in re.split(r"[,;\n，、،]", text):
        is_codes = all(len(word) == 2 and word.isascii() for word in part.split())
        names += part.upper().split() if is_codes else [part.strip()]
    return names


def _countries(codes: Iterable[str]) -> list[str]:
    return sorted(set(map(_country, codes)))


def _state(text: str) -> str:
    code = text.strip().upper()
    if not re.fullmatch("[A-Z0-9]{0,3}", code):
        raise ValueError("Must be a state's code without the country, such as NY.")
    return code


def _percentage(value: Decimal | int | str) -> Decimal:
    text = f"{value:f}" if isinstance(value, Decimal) else str(value)
    if not re.fullmatch(r"[0-9]{1,3}(\.[0-9]{1,4})?", text) or Decimal(text) > 100:
        raise ValueError("Must be from 0 to 100 with at most four decimals, such as 8.875.")
    return Decimal(text)


_CLEANERS: dict[str, Callable[[Any], Any]] = {
    "sku": partial(_identifier, max_length=100),
    "name": _name,
    "description": partial(_text, max_length=MAX_DESCRIPTION_LENGTH),
    "image_url": _url,
    "url": _url,
    "group": partial(_line, max_length=100),
    "options": _options,
    "category": partial(_line, max_length=500),
    "brand": partial(_line, max_length=200),
    "gtin": _gtin,
    "tags": _tags,
    "tax_class": _tax_class,
    "stock": _stock,
    "sale_starts_at": _sale_time,
    "sale_ends_at": _sale_time,
    "address": _pickup_address,
    "countries": _countries,
    "country": _country,
    "state": _state,
    "max_uses": _max_uses,
    "percentage": _percentage,
    "percent_off": _percentage,
    "code": lambda code: _identifier(normal_code(code), max_length=50),
}
