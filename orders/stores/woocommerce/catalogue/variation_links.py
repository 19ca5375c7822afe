"""Link to a product's page with a variation selected.

The page selects by `attribute_SLUG=VALUE`, and ignores unknown parameters. It converts a value's
name to a slug itself. A variation's own id is not a valid `?p=`.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable
from functools import lru_cache
from urllib.parse import quote

MAX_LENGTH = 2000
GLOBAL_PREFIX = "pa_"
# WordPress spells some letters differently in German and Danish sites.
_SITE_SPELLINGS: tuple[dict[int, str], ...] = (
    {},
    str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ß": "ss"}),
    str.maketrans({"ø": "oe", "å": "aa"}),
)
_LETTERS = str.maketrans("ßøłđðıªº€", "solddiaoe") | {
    ord("æ"): "ae",
    ord("œ"): "oe",
    ord("þ"): "th",
}


def variation_link(page: str, selections: Iterable[tuple[str, str]]) -> str:
    """`selections` are attribute names, global ones with `GLOBAL_PREFIX`, and their values."""
    query = "&".join(
        f"{parameter}={quote(value, safe='', errors='replace')}"
        for name, value in selections
        for parameter in _parameters(name[:200])
    )
    link = f"{page}{'&' if '?' in page else '?'}{query}"
    return link if page and query and len(link) <= MAX_LENGTH else page


def survives_redirect(name: str) -> bool:
    """WordPress decodes a percent-encoded slug when it redirects `?p=` to a pretty permalink."""
    return "%" not in _parameters(name[:200])[0]


def repaired_permalink(url: str) -> str:
    """The shop encodes a non-Latin term's slug twice, and its own page then discards the value."""
    return re.sub(
        r"([?&]attribute_pa_[^=&]{0,600}=)([^&#]*)",
        lambda match: match[1] + match[2].replace("%25", "%"),
        url,
    )


@lru_cache(maxsize=1000)
def _parameters(name: str) -> tuple[str, ...]:
    """Return one parameter for each slug that the site's language could give the name."""
    name = unicodedata.normalize("NFC", name.replace("İ", "i").lower())
    slugs = dict.fromkeys(_slug(name.translate(spelling)) for spelling in _SITE_SPELLINGS)
    return tuple(f"attribute_{quote(slug)}" for slug in slugs)


def _slug(name: str) -> str:
    """Latin letters lose their accents, and other scripts are percent-encoded."""
    text = unicodedata.normalize("NFD", name.translate(_LETTERS))
    text = unicodedata.normalize("NFC", re.sub("(?<=[a-z])[\u0300-\u036f]+", "", text))
    text = re.sub(r"[!-,:-@\[-^`{-~¡¿«»‘’“”„°©®™…]", "", text.replace("×", "x"))
    return quote(re.sub(r"[\s./–—-]+", "-", text).strip("-"), errors="replace").lower()
