"""Match addresses that were entered with different spellings."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from orders.base.geography.addresses import place_of

# Two streets do not have the same name because they share one of these.
COMMON_WORDS = re.compile(
    "street|road|ave(nue|nida)?|lane|drive|way|str(asse)?|rue|via|calle"
    "|apt|apartment|flat|suite|unit"
)
ABBREVIATIONS = {
    "street": "st", "road": "rd", "avenue": "ave", "av": "ave", "lane": "ln", "drive": "dr",
    "boulevard": "blvd", "bd": "blvd", "court": "ct", "place": "pl", "square": "sq",
    "terrace": "ter", "circle": "cir", "highway": "hwy", "parkway": "pkwy", "avenida": "avda",
    "north": "n", "south": "s", "east": "e", "west": "w", "apartment": "apt", "suite": "ste",
}  # fmt: skip


class Street(NamedTuple):
    """An address, parsed once to be compared with many."""

    place: dict[str, list[str]]
    numbers: Counter[str]
    words: list[str]

    @classmethod
    def of(cls, address: Mapping[str, str] | None) -> Street:
        place = place_of(address)
        text = " ".join([*place.get("line1", ()), *place.get("line2", ())])
        return cls(place, Counter(re.findall(r"\d+", text)), re.findall(r"[^\d ]+", text))

    def may_be(self, other: Street) -> bool:
        """Whether two orders may share an address. It has false positives: never approve with it.

        An order without a street, such as a pickup or a download, matches any address.
        """
        left, right = self.place, other.place
        if not (left.get("line1") and right.get("line1")):
            return True
        towns = [(left.get(name), right.get(name)) for name in ("postal_code", "city")]
        is_comparable = any(ours and theirs for ours, theirs in towns)
        is_same_town = not is_comparable or any(ours == theirs for ours, theirs in towns)
        if left.get("country") != right.get("country") or not is_same_town:
            return False
        has_numbers = self.numbers <= other.numbers or other.numbers <= self.numbers
        return has_numbers and _may_be_same_name(self.words, other.words)


def abbreviated(address: Mapping[str, str]) -> dict[str, list[str]]:
    """Return a value that is equal for addresses that differ only in standard abbreviations."""
    place = place_of(address)
    words = [*place.pop("line1", ()), *place.pop("line2", ())]
    street = [ABBREVIATIONS.get(word) or re.sub("str(asse|aat)$", "str", word) for word in words]
    return place | {"line1": street}


def is_reformatted(address: Mapping[str, str], changes: Mapping[str, str]) -> bool:
    """Whether the changes only shorten or move words, or extend a postal code, as carriers do."""
    old, new = place_of(address), place_of({**address, **changes})
    before, after = (
        [word for name in ("line1", "line2", "city") for word in parts.get(name, ())]
        for parts in (old, new)
    )
    code = old.get("postal_code", [])
    if len(before) != len(after) or new.get("postal_code", [])[: len(code)] != code:
        return False
    return all(
        word == other or (COMMON_WORDS.fullmatch(word) and _abbreviates(other, word))
        for word, other in zip(before, after, strict=True)
    )


def _may_be_same_name(first: list[str], second: list[str]) -> bool:
    """Whether they share a distinctive word, or one abbreviates the other."""
    if any(word[2:] and not COMMON_WORDS.fullmatch(word) for word in {*first} & {*second}):
        return True
    return _abbreviates(*sorted(map("".join, (first, second)), key=len))


def _abbreviates(short: str, long: str) -> bool:
    letters = iter(long)
    return all(letter in letters for letter in short)
