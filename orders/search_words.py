"""Words by which a purchase is found: one folding for what is kept and for what is typed.

`vector` makes what a row's `search` column holds, and `query` what finds it, both in the notation
of PostgreSQL's text search. They are pure: no extension and no locale of the database has a say.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache

LONGEST = 60  # characters of a word that are kept
ENDING = 16  # characters of an id that are kept, from its end
SHORTEST_ENDING = 4  # characters of an id's end that find it
SHORTEST_BEGINNING = 2  # characters that find the words that begin with them
MOST_WORDS = 600  # of one purchase: a basket may have hundreds of lines

# What stands between words. Characters of other scripts are all parts of words.
_BETWEEN = re.compile(
    r"[\x00-\x2f\x3a-\x40\x5b-\x60\x7b-\xa9\xab-\xb4\xb6-\xb9\xbb-\xbf\xd7\xf7\u02b0-\u02ff"
    r"\u2000-\u2bff\u3000-\u3004\u3008-\u3020\u30fb\ufe30-\ufe6f]+"
)
# An accent that stands alone is somebody's apostrophe; what is invisible parts no word.
_TYPED = str.maketrans({"´": "'", "\xad": None, "\u200b": None, "\u200c": None, "\u200d": None,
                        "\u2060": None, "\ufeff": None, "\0": None})  # fmt: skip
# Letters that have no accent to take off, and how they are written without a special keyboard.
_PLAIN = str.maketrans({
    "ø": "o", "ł": "l", "đ": "d", "ð": "d", "þ": "th", "æ": "ae", "œ": "oe", "ħ": "h", "ı": "i",
    "ŋ": "n", "ŧ": "t", "ə": "e",
})  # fmt: skip
# How letters are written out where they are at home: Müller is Mueller, Århus is Aarhus.
_WRITTEN_OUT = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe", "å": "aa"})
_TWO_FOR_ONE = re.compile(r"([aou])e|(a)a")
_UNQUOTABLE = re.compile(r"['\\\x00\ud800-\udfff]")
_ACCENT = re.compile(r"[\u0300-\u036f]")
# Chinese, Japanese and Korean, whose names are written with and without spaces.
_CJK = (
    r"\u3005\u3041-\u30fa\u30fc-\u30ff\u3400-\u9fff\uac00-\ud7a3\uf900-\ufaff\U00020000-\U0003ffff"
)
_CJK_RUN = re.compile(f"([{_CJK}]+)")
_CJK_GAP = re.compile(rf"(?<=[{_CJK}])[\s\u30fb]+(?=[{_CJK}])")


def vector(
    *, merchant: str, texts: Iterable[str | None], ids: Iterable[str | None], marks: Iterable[str]
) -> str:
    """Return a text search vector of all words of `texts` and the ends of `ids`.

    `merchant` narrows a search down to one merchant's rows; `marks` are words that are found whole.
    Two vectors with a space between them are the vector of both.
    """
    words = {f"={merchant}", *(mark[:LONGEST] for mark in marks)}
    for text in texts:
        if text and len(words) < MOST_WORDS:
            words.update(_words_to_keep(text))
    words.update([f"<{ending}" for text in ids if text and (ending := _ending(text))])
    # PostgreSQL rejects the whole statement for one empty or badly quoted term.
    return " ".join([f"'{term}'" for word in words if (term := _UNQUOTABLE.sub("", word))])


def query(
    text: str,
    *,
    merchants: Iterable[str] | None = None,
    whole: bool = False,
    similar: Mapping[str, Iterable[str]] | None = None,
    also: str = "",
) -> str:
    """Return the text search query for rows that have every word of a text; empty without words.

    A word is found by its beginning, or only as a `whole` one, and an id by its end. Words of
    `similar`, which are `names_in` the text, are found by any of theirs, too. Rows must
    `also` match that query, if there is one.
    """
    pieces = _folded(text).split()
    terms = [
        _any([term, *(f"'{other}'" for name in names_in(piece) for other in similar.get(name, ()))])
        if similar
        else term
        for piece in pieces
        if (term := _term(piece, len(pieces) == 1, whole))
    ]
    if not terms and not also:
        return ""
    found = " & ".join(terms)
    together = _ending(text)
    if len(pieces) > 1 and len(together) >= 2 * SHORTEST_ENDING and _has_digit(together):
        found = f"({found}) | {id_term(text)}"  # an id that is written with spaces
    if also:
        found = f"({found}) & ({also})" if found else also
    if merchants is None:
        return found
    own = " | ".join([f"'={merchant}'" for merchant in merchants])
    return f"({found}) & ({own})" if own else ""


def id_term(text: str, *, whole: bool = False) -> str:
    """Return the query for ids that end with a text, or that are the `whole` of it."""
    return f"'<{_ending(text)}'{'' if whole else ':*'}"


def names_in(text: str) -> set[str]:
    """Return the words of a name that are long enough to be misspelt, without accents."""
    words = {_plain(word) for word in _words(_folded(text)) if not _CJK_RUN.search(word)}
    return {word for word in words if 4 <= len(word) <= LONGEST and word.isalpha()}


def plain_words(text: str) -> list[str]:
    """Return a text's words in order, in lower case and without accents.

    Chinese, Japanese and Korean have no spaces, so each pair of characters counts as a word.
    """
    runs = [run for word in _words(_folded(text)) for run in _CJK_RUN.split(word) if run]
    return [
        word
        for run in runs
        for word in (_pairs(run) or [run] if _CJK_RUN.fullmatch(run) else [_plain(run)])
    ]


def neighbours(word: str) -> list[str]:
    """Return a word and what is left of it without each of its letters.

    Two words that share one of these differ by one letter that was added, left out, replaced, or
    moved: Muler, Mulller, Muller and Mulelr all meet in one.
    """
    return sorted({word, *(word[:place] + word[place + 1 :] for place in range(len(word)))})


def is_one_letter_off(word: str, other: str) -> bool:
    """Whether one letter was added, left out or replaced, or two neighbours changed places."""
    start = 0
    while start < min(len(word), len(other)) and word[start] == other[start]:
        start += 1
    word, other = word[start:], other[start:]
    while word and other and word[-1] == other[-1]:
        word, other = word[:-1], other[:-1]
    return max(len(word), len(other)) <= 1 or (len(word) == 2 and word == other[::-1])


@lru_cache(maxsize=4096)
def _words_to_keep(text: str) -> frozenset[str]:
    """Return a text's words in all their spellings; the names of goods come again and again."""
    kept: set[str] = set()
    for piece in _CJK_GAP.sub("", _folded(text)).split():
        name, _, host = piece.partition("@")
        words = [*_words(name), *_words(host)]
        if len(joined := _words(name)) > 1:
            words.append("".join(joined))
        for word in words:
            kept.update(_spellings(word) if word.isascii() else _parts(word))
    return frozenset([word[:LONGEST] for word in kept])


def _parts(word: str) -> Iterator[str]:
    """Yield every character and every pair of a word without letters, and other words' spellings.

    Any part of such a name is made of these.
    """
    for run in filter(None, _CJK_RUN.split(word)):
        if _CJK_RUN.fullmatch(run):
            yield from run
            yield from _pairs(run)
        else:
            yield from _spellings(run)


def _term(piece: str, is_alone: bool, whole: bool) -> str:
    """Return the query for one piece of a text between spaces; empty where it has no word."""
    name, at, host = piece.rpartition("@")
    words = _words(name if at and _words(name) else host)
    if not words:
        return ""
    if at and _words(name):
        # What is followed by something is whole. Half of all buyers share a host, so a part of one
        # is not asked for.
        ways = [" & ".join([_whole(word) for word in words]), _whole("".join(words))]
        places = [_whole(word) for word in _words(host)] if "." in host else []
        return " & ".join([_any(ways), *places])
    last = _whole(words[-1]) if whole else _beginning(words[-1])
    ways = [" & ".join([*(_whole(word) for word in words[:-1]), last])]
    joined = "".join(words)
    if len(words) > 1:
        ways.append(_whole(joined) if whole else _beginning(joined))
    if len(joined) >= SHORTEST_ENDING and joined.isascii() and (is_alone or _has_digit(joined)):
        ways.append(id_term(joined))
    return _any(ways)


def _whole(word: str) -> str:
    if _CJK_RUN.search(word):
        return _beginning(word)
    return _any([f"'{spelling[:LONGEST]}'" for spelling in sorted(_spellings(word))])


def _beginning(word: str) -> str:
    """Return the query for words that begin so, or have this part where a name has no letters."""
    if _CJK_RUN.search(word):
        runs = [run for run in _CJK_RUN.split(word) if run]
        return " & ".join([_part(run) if _CJK_RUN.fullmatch(run) else _whole(run) for run in runs])
    if len(word) < SHORTEST_BEGINNING:
        return _whole(word)
    beginnings = {_plain(word)[:LONGEST], _written_out(word)[:LONGEST]}
    spellings = [f"'{spelling}':*" for spelling in sorted(beginnings)]
    return _any(spellings + [f"'{other}'" for other in sorted(_spellings(word) - beginnings)])


def _part(run: str) -> str:
    return " & ".join([f"'{pair}'" for pair in _pairs(run) or [run]])


def _any(terms: list[str]) -> str:
    return terms[0] if len(terms) == 1 else f"({' | '.join(terms)})"


def _spellings(word: str) -> set[str]:
    """Return how a word can be written: with plain letters, written out, and the other way round.

    Müller is muller and mueller; Mueller is mueller and muller.
    """
    written_out = _written_out(word)
    shortened = _TWO_FOR_ONE.sub(r"\1\2", written_out)
    spellings = {_plain(word), written_out}
    return spellings | {shortened} if len(shortened) > 2 else spellings


def _plain(word: str) -> str:
    """Strip a word's accents. A word of accents alone is kept: no term may be empty."""
    if word.isascii():
        return word
    bare = _ACCENT.sub("", unicodedata.normalize("NFD", word))
    return unicodedata.normalize("NFC", bare).translate(_PLAIN) or word


def _written_out(word: str) -> str:
    return word if word.isascii() else _plain(word.translate(_WRITTEN_OUT))


def _folded(text: str) -> str:
    """Return a text in small letters and in one encoding, with its accents."""
    if text.isascii():
        return text.replace("\0", "").lower()
    return unicodedata.normalize("NFKC", text.translate(_TYPED)).casefold()


def _words(text: str) -> list[str]:
    return [word for word in _BETWEEN.split(text) if word]


def _pairs(text: str) -> list[str]:
    return [text[place : place + 2] for place in range(len(text) - 1)]


def _ending(text: str) -> str:
    """Return the last characters of an id, the last one first, without what stands between."""
    return _BETWEEN.sub("", _folded(text))[: -ENDING - 1 : -1]


def _has_digit(text: str) -> bool:
    return any(map(str.isdigit, text))
