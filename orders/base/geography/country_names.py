"""Find a country by its alpha-3 code or its name in another language, in Babel's CLDR data."""

from __future__ import annotations

import pickle
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from babel import localedata
from babel.core import get_global

_MAIN_LANGUAGES = (
    "ar cs da de el en es fi fr hi id it ja ko nl no pl pt pt_PT ro ru sv tr uk zh zh_Hant"
)
_UMLAUTS = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue"})


def from_alpha_3(code: str) -> str | None:
    successors = get_global("territory_aliases").get(code, ())
    return str(successors[0]) if len(successors) == 1 else None


def local_names() -> Iterator[tuple[str, str]]:
    """Yield each territory's code with its names in the main languages and its official ones."""
    main, official_in = set(_MAIN_LANGUAGES.split()), defaultdict(set)
    for code, languages in get_global("territory_languages").items():
        for language, usage in languages.items():
            if usage["official_status"]:
                official_in[language].add(code)
    for language in main.union(official_in).intersection(localedata.locale_identifiers()):
        # `Locale` would keep all of each language's data in memory.
        path = Path(localedata.resolve_locale_filename(language))
        names = pickle.loads(path.read_bytes())["territories"]  # noqa: S301 (Babel's own file)
        for code, name in names.items():
            if language in main or code in official_in[language]:
                yield code, name
            if language == "de":
                yield code, name.lower().translate(_UMLAUTS)
