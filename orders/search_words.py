"""Build PostgreSQL text search vectors and queries for purchases.

`vector` builds a row's `search` column, and `query` normalises user input in the same way, once it
has `plain_digits`. Both are pure functions that depend on no database extension or locale.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache

from orders.base.typed_text import plain_digits

MAX_WORD_LENGTH = 60  # maximum length of an indexed word
SUFFIX_LENGTH = 16  # length of an id's indexed suffix
MIN_SUFFIX_LENGTH = 4  # minimum length of an id suffix in a query
MIN_PREFIX_LENGTH = 2  # minimum length of a prefix in a query
MAX_INDEXED_WORDS = 600  # per purchase, because a basket may have hundreds of lines

# Word separators. Characters of other scripts always count as part of a word.
_SEPARATORS = re.compile(
    r"[\x00-\x2f\x3a-\x40\x5b-\x60\x7b-\xa9\xab-\xb4\xb6-\xb9\xbb-\xbf\xd7\xf7\u02b0-\u02ff"
    r"\u2000-\u2bff\u3000-\u3004\u3008-\u3020\u30fb\ufe30-\ufe6f]+"
)
# Treat a lone accent as an apostrophe, and drop invisible characters so that they split no word.
_INPUT_FIXES = str.maketrans({
    "´": "'", "\xad": None, "\u200b": None, "\u200c": None, "\u200d": None,
    "\u2060": None, "\ufeff": None, "\0": None,
})  # fmt: skip
# ASCII equivalents of letters that Unicode does not decompose.
_PLAIN = str.maketrans({
    "ø": "o", "ł": "l", "đ": "d", "ð": "d", "þ": "th", "æ": "ae", "œ": "oe", "ħ": "h", "ı": "i",
    "ŋ": "n", "ŧ": "t", "ə": "e",
})  # fmt: skip
# Conventional transliterations: Müller is Mueller, Århus is Aarhus.
_TRANSLITERATIONS = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe", "å": "aa"})
_DIGRAPHS = re.compile(r"([aou])e|(a)a")
_UNQUOTABLE = re.compile(r"['\\\x00\ud800-\udfff]")
_ACCENT = re.compile(r"[\u0300-\u036f]")
# Chinese, Japanese and Korean, whose names are written with and without spaces.
_CJK = (
    r"\u3005\u3041-\u30fa\u30fc-\u30ff\u3400-\u9fff\uac00-\ud7a3\uf900-\ufaff\U00020000-\U0003ffff"
)
_CJK_RUN = re.compile(f"([{_CJK}]+)")
_CJK_GAP = re.compile(rf"(?<=[{_CJK}])[\s\u30fb]+(?=[{_CJK}])")


def vector(
    *,
    merchant: str,
    texts: Iterable[str | None],
    ids: Iterable[str | None],
    raw_terms: Iterable[str],
) -> str:
    """Return a text search vector of the words in `texts` and the suffixes of `ids`.

    `merchant` lets a query filter by merchant. `raw_terms` are not normalised. Vectors
    can be concatenated with a space.
    """
    words = {f"={merchant}", *(term[:MAX_WORD_LENGTH] for term in raw_terms)}
    for text in texts:
        if text and len(words) < MAX_INDEXED_WORDS:
            words.update(_index_terms(plain_digits(text)))
    suffixes = [_reversed_suffix(plain_digits(text)) for text in ids if text]
    words.update([f"<{suffix}" for suffix in suffixes if suffix])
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
    """Return a query that requires every word of the text, or "" if there are no terms.

    Words match by prefix, or exactly with `whole`. Ids match by suffix. `similar` maps words from
    `names_in(text)` to alternative spellings. `also` is an additional query that rows must match.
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
    expression = " & ".join(terms)
    suffix = _reversed_suffix(text)
    if len(pieces) > 1 and len(suffix) >= 2 * MIN_SUFFIX_LENGTH and _has_digit(suffix):
        expression = f"({expression}) | {id_term(text)}"  # an id that is written with spaces
    if also:
        expression = f"({expression}) & ({also})" if expression else also
    if merchants is None:
        return expression
    merchant_terms = " | ".join([f"'={merchant}'" for merchant in merchants])
    return f"({expression}) & ({merchant_terms})" if merchant_terms else ""


def id_term(text: str, *, whole: bool = False) -> str:
    """Return a query that matches ids by suffix, or exactly with `whole`."""
    return f"'<{_reversed_suffix(text)}'{'' if whole else ':*'}"


def names_in(text: str) -> set[str]:
    """Return the words of a name that are long enough to be misspelt, without accents."""
    words = {_plain(word) for word in _words(_folded(text)) if not _CJK_RUN.search(word)}
    return {word for word in words if 4 <= len(word) <= MAX_WORD_LENGTH and word.isalpha()}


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
    """Return the word and each variant with one letter deleted.

    Words that share a variant differ by one inserted, deleted, replaced or moved letter. For
    example, Muler, Mulller and Mulelr each share one with Muller.
    """
    return sorted({word, *(word[:index] + word[index + 1 :] for index in range(len(word)))})


def is_one_letter_off(word: str, other: str) -> bool:
    """Whether the words differ by at most one insertion, deletion, substitution or swap."""
    start = 0
    while start < min(len(word), len(other)) and word[start] == other[start]:
        start += 1
    word, other = word[start:], other[start:]
    while word and other and word[-1] == other[-1]:
        word, other = word[:-1], other[:-1]
    return max(len(word), len(other)) <= 1 or (len(word) == 2 and word == other[::-1])


@lru_cache(maxsize=4096)
def _index_terms(text: str) -> frozenset[str]:
    """Return every spelling of the text's words. Cached, because product names often repeat."""
    terms: set[str] = set()
    for piece in _CJK_GAP.sub("", _folded(text)).split():
        name, _, host = piece.partition("@")
        words = [*_words(name), *_words(host)]
        if len(joined := _words(name)) > 1:
            words.append("".join(joined))
        for word in words:
            terms.update(_spellings(word) if word.isascii() else _parts(word))
    return frozenset([word[:MAX_WORD_LENGTH] for word in terms])


def _parts(word: str) -> Iterator[str]:
    """Yield the characters and bigrams of CJK runs, and the spellings of other runs.

    Any substring of a CJK name can be matched with these terms.
    """
    for run in filter(None, _CJK_RUN.split(word)):
        if _CJK_RUN.fullmatch(run):
            yield from run
            yield from _pairs(run)
        else:
            yield from _spellings(run)


def _term(piece: str, is_alone: bool, whole: bool) -> str:
    """Return the query for one whitespace-delimited token, or "" if it contains no word."""
    name, at, host = piece.rpartition("@")
    words = _words(name if at and _words(name) else host)
    if not words:
        return ""
    if at and _words(name):
        # The local part is complete once `@` follows it. Ignore a partial domain, because a common
        # one matches half of all buyers.
        alternatives = [
            " & ".join([_exact_query(word) for word in words]),
            _exact_query("".join(words)),
        ]
        # Whole words, because a prefix query scans the postings of every matching term.
        domain_terms = [_exact_query(word) for word in _words(host)] if "." in host else []
        return " & ".join([_any(alternatives), *domain_terms])
    last = _exact_query(words[-1]) if whole else _prefix_query(words[-1])
    alternatives = [" & ".join([*(_exact_query(word) for word in words[:-1]), last])]
    joined = "".join(words)
    if len(words) > 1:
        alternatives.append(_exact_query(joined) if whole else _prefix_query(joined))
    if len(joined) >= MIN_SUFFIX_LENGTH and joined.isascii() and (is_alone or _has_digit(joined)):
        alternatives.append(id_term(joined))
    return _any(alternatives)


def _exact_query(word: str) -> str:
    if _CJK_RUN.search(word):
        return _prefix_query(word)
    return _any([f"'{spelling[:MAX_WORD_LENGTH]}'" for spelling in sorted(_spellings(word))])


def _prefix_query(word: str) -> str:
    """Return a prefix query, or a substring query for CJK text."""
    if _CJK_RUN.search(word):
        runs = [run for run in _CJK_RUN.split(word) if run]
        return " & ".join(
            [_cjk_query(run) if _CJK_RUN.fullmatch(run) else _exact_query(run) for run in runs]
        )
    if len(word) < MIN_PREFIX_LENGTH:
        return _exact_query(word)
    prefixes = {_plain(word)[:MAX_WORD_LENGTH], _transliterate(word)[:MAX_WORD_LENGTH]}
    spellings = [f"'{spelling}':*" for spelling in sorted(prefixes)]
    return _any(spellings + [f"'{other}'" for other in sorted(_spellings(word) - prefixes)])


def _cjk_query(run: str) -> str:
    return " & ".join([f"'{pair}'" for pair in _pairs(run) or [run]])


def _any(terms: list[str]) -> str:
    return terms[0] if len(terms) == 1 else f"({' | '.join(terms)})"


@lru_cache(maxsize=4096)
def _spellings(word: str) -> frozenset[str]:
    """Return a word's unaccented, transliterated and contracted spellings.

    Müller is muller and mueller; Mueller is mueller and muller.
    """
    transliterated = _transliterate(word)
    shortened = _DIGRAPHS.sub(r"\1\2", transliterated)
    spellings = frozenset({_plain(word), transliterated})
    return spellings | {shortened} if len(shortened) > 2 else spellings


def _plain(word: str) -> str:
    """Strip a word's accents. A word of accents alone is kept: no term may be empty."""
    if word.isascii():
        return word
    bare = _ACCENT.sub("", unicodedata.normalize("NFD", word))
    return unicodedata.normalize("NFC", bare).translate(_PLAIN) or word


def _transliterate(word: str) -> str:
    return word if word.isascii() else _plain(word.translate(_TRANSLITERATIONS))


def _folded(text: str) -> str:
    """Apply NFKC normalisation and case folding. Accents are kept."""
    if text.isascii():
        return text.replace("\0", "").lower()
    return unicodedata.normalize("NFKC", text.translate(_INPUT_FIXES)).casefold()


def _words(text: str) -> list[str]:
    return [word for word in _SEPARATORS.split(text) if word]


def _pairs(text: str) -> list[str]:
    return [text[index : index + 2] for index in range(len(text) - 1)]


def _reversed_suffix(text: str) -> str:
    """Return the last characters of an id in reverse order, without separators."""
    return _SEPARATORS.sub("", _folded(text))[: -SUFFIX_LENGTH - 1 : -1]


def _has_digit(text: str) -> bool:
    return any(map(str.isdigit, text))
