"""Phone numbers in a search, in national or international form, of any country.

The index holds a number's digits as the buyer wrote them, so the query asks for each form. Numbers
need only be possible: reserved and newly assigned ranges are not valid to the library.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

import phonenumbers
from phonenumbers import PhoneNumber, PhoneNumberFormat, ValidationResult

from orders.search_words import id_term

MIN_DIGITS, MAX_DIGITS = 7, 20
# A candidate for the library: digits and punctuation, not joined to a word.
_CANDIDATE = re.compile(r"(?<!\S)\(?\+? ?\(?\d[\d\s()./-]{4,30}\d(?!\S)")
# Regions that share a country code share its dialling rules.
_REGIONS = [
    regions[0]
    for regions in phonenumbers.COUNTRY_CODE_TO_REGION_CODE.values()
    if regions[0] in phonenumbers.SUPPORTED_REGIONS
]


def split_phone(text: str) -> tuple[str, str]:
    """Return a text search query for the phone number in a text, and the rest of the text.

    The query is empty if the text has no phone number.
    """
    match = _CANDIDATE.search(text)
    if not match or not MIN_DIGITS <= len(_digits(match[0])) <= MAX_DIGITS:
        return "", text
    terms = set(_national_forms(match[0]) if "+" in match[0] else _endings(match[0]))
    return " | ".join(sorted(terms)), f"{text[: match.start()]} {text[match.end() :]}".strip()


def _national_forms(text: str) -> Iterator[str]:
    """Yield a term for each way to write an international number. Other countries do not match."""
    if number := _parse(text, None):
        significant = phonenumbers.national_significant_number(number)
        region = phonenumbers.region_code_for_country_code(number.country_code or 0)
        trunk = phonenumbers.ndd_prefix_for_region(region, True) or ""
        national = _digits(phonenumbers.format_number(number, PhoneNumberFormat.NATIONAL))
        for prefix in ("", trunk):  # +44 (0)20 ...
            yield id_term(f"{number.country_code}{prefix}{significant}")
            yield id_term(f"{prefix}{significant}", whole=True)
        yield id_term(national, whole=True)


def _endings(text: str) -> Iterator[str]:
    """Yield a term for the number without its prefixes, as each country would dial it."""
    for region in _REGIONS:
        if number := _parse(text, region):
            significant = phonenumbers.national_significant_number(number)
            if len(significant) >= MIN_DIGITS:
                yield id_term(significant)


def _parse(text: str, region: str | None) -> PhoneNumber | None:
    try:
        number = phonenumbers.parse(text, region)
    except phonenumbers.NumberParseException:
        return None
    is_possible = (
        phonenumbers.is_possible_number_with_reason(number) == ValidationResult.IS_POSSIBLE
    )
    return number if is_possible else None


def _digits(text: str) -> str:
    return phonenumbers.normalize_digits_only(text)
