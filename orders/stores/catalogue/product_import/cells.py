"""Read the cells of a product file. Each reader raises `ValueError` rather than guess or round."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable

import orjson

from orders import currencies
from orders.base.spreadsheets.spreadsheet_damage import formula_error
from orders.base.typed_text import plain_digits

UNLIMITED = frozenset({"unlimited", "infinite", "∞"})
# Spreadsheets translate TRUE and FALSE. Each line is one language.
_FLAGS = """
    1/0 1/-1 true/false yes/no y/n active/inactive
    wahr/falsch ja/nein j/n
    vrai/faux oui/non
    verdadero/falso sí/no si/no
    vero/falso sì/no
    verdadeiro/falso sim/não sim/nao
    waar/onwaar ja/nee
    sant/falskt ja/nej
    sand/falsk
    sann/usann ja/nei
    tosi/epätosi kyllä/ei
    prawda/fałsz tak/nie
    pravda/nepravda ano/ne áno/nie
    igaz/hamis igen/nem
    adevărat/fals da/nu
    doğru/yanlış doğru/yanliş evet/hayır evet/hayir
    истина/ложь да/нет
    істина/хибність так/ні
    αληθές/ψευδές αληθες/ψευδες ναι/όχι ναι/οχι
    benar/salah ya/tidak
    đúng/sai có/không
    はい/いいえ
    是/否
    예/아니요
"""
TRUE = frozenset(pair.split("/")[0] for pair in _FLAGS.split())
FALSE = frozenset(pair.split("/")[1] for pair in _FLAGS.split())

# One mark before exactly three digits: 1.234 is a thousand times more in Berlin than in Boston.
_AMBIGUOUS = re.compile(r"\D*[1-9][0-9]{0,2}(?P<mark>[.,])[0-9]{3}\D*")
_DECIMALS = re.compile(r"(?<=[0-9])(?P<mark>[.,])(?P<digits>[0-9]+)(?=\D*$)")
_COUNT = re.compile(
    r"(?P<whole>[0-9]{1,15}|[1-9][0-9]{0,2}(?P<mark>[\s.,'’])[0-9]{3}(?:(?P=mark)[0-9]{3})*)"
    r"(?:(?!(?P=mark))[.,]0+)?"
)
_SCIENTIFIC = re.compile(r"[0-9](?:[.,][0-9]+)?E\+[0-9]{2,3}", re.IGNORECASE)
_NEGATIVE = re.compile(r"\D*[-−(]\D*[0-9].*|.*[0-9]-")
# A dash in place of the decimals, as in 25,- and 25:-.
_DASH = re.compile(r"(?<=[0-9]) ?(?P<mark>[.,:/]) ?[-‐‑–—−=]{1,2}(?=\D*$)")
# A comma separates options only before another name, because values such as 1,5 have one too.
_OPTION_SEPARATOR = re.compile(r"[;|\n]|,(?=[^,;|\n:=]+[:=])")
# Not among the currencies' symbols, or an order search would read RS1001 as an amount.
_LOCAL_NAMES = {"eur": "euros?", "idr": r"rp\.?"} | dict.fromkeys(
    ("inr", "lkr", "mur", "npr", "pkr"), r"rs\.?"
)
MAX_NUMBER_LENGTH = 40


def decimal_mark(prices: Iterable[str]) -> str:
    """Return the mark that a column's unambiguous prices have before their decimals, or ""."""
    marks, dashed = set(), set()
    for text in map(plain_digits, prices):
        if len(text) > MAX_NUMBER_LENGTH or _AMBIGUOUS.fullmatch(text):
            continue
        if (match := _DECIMALS.search(text)) and text.count(match["mark"]) == 1:
            marks.add(match["mark"])
        elif (dash := _DASH.search(text)) and dash["mark"] in ".,":
            dashed.add(dash["mark"])
    marks = marks or dashed  # people write 25.- beside 9,90
    return marks.pop() if len(marks) == 1 else ""


def read_text(text: str) -> str:
    if advice := formula_error(text):
        raise ValueError(advice)
    return text


def read_sku(text: str) -> str:
    if _SCIENTIFIC.fullmatch(text):
        raise ValueError(
            "A spreadsheet has shortened this SKU to scientific notation. Format the column as"
            " text and enter the full SKU again."
        )
    # Exports write ="007" so that spreadsheets keep the zeros.
    return text[2:-1] if text.startswith('="') and text.endswith('"') else read_text(text)


def read_price(text: str, *, currency: str, mark: str) -> int:
    """Return minor units. `mark` is the file's `decimal_mark`."""
    text, decimals = plain_digits(text).strip(), currencies.get_currency(currency).decimals
    if name := _LOCAL_NAMES.get(currency):
        text = re.sub(name, currency, text, flags=re.IGNORECASE)
    if len(text) <= MAX_NUMBER_LENGTH and (dash := _DASH.search(text)):
        whole = text[: dash.start()]
        if grouped := _AMBIGUOUS.fullmatch(whole):
            has_both_marks = {grouped["mark"], dash["mark"]} == {".", ","}
            if decimals < 3 or has_both_marks:  # in dinars, 1.250/- has decimals
                whole = whole[:-4] + whole[-3:]
        text = whole + text[dash.end() :]
    _check_number(text)
    if ambiguous := _AMBIGUOUS.fullmatch(text):
        own = ambiguous["mark"]
        if decimals == 3:  # `read_amount` takes the mark for a decimal one
            is_clear = own == (mark or ".")
        else:  # it takes the mark for a thousands separator
            is_clear = own != mark and bool(mark or not decimals)
        if not is_clear:
            example = currencies.decimal_text(
                1234 * 10 ** currencies.get_currency(currency).exponent, currency
            )
            raise ValueError(
                f"The {own!r} could separate thousands or decimals. Write the price without a"
                f" thousands separator, such as {example}."
            )
    elif (match := _DECIMALS.search(text)) and text.count(match["mark"]) == 1:
        # Surplus zeros, as in 12.5000, change nothing.
        digits = match["digits"].rstrip("0")
        text = text[: match.start()] + (digits and match["mark"] + digits) + text[match.end() :]
        if len(digits) > decimals:
            allowed = f"at most {decimals}" if decimals else "no"
            raise ValueError(f"Prices in {currency.upper()} have {allowed} decimals.")
    return currencies.read_amount(f"0{text}" if text.startswith((".", ",")) else text, currency)


def read_stock(text: str, *, mark: str) -> int | None:
    """Return a count, or None for unlimited stock. `mark` is the file's `decimal_mark`.

    A shop that has oversold exports a count below zero, which is sold out.
    """
    text = plain_digits(text).strip()
    if text.lower() in UNLIMITED:
        return None
    if re.fullmatch(r"'?[-−][0-9][0-9.,]*|[0-9]+-|\([0-9]+\)", text):
        return 0
    _check_number(text)
    if ambiguous := _AMBIGUOUS.fullmatch(text):
        if ambiguous["mark"] == (mark or "."):
            raise ValueError(
                f"The {ambiguous['mark']!r} could separate thousands or decimals. Write the count"
                " in digits only."
            )
        text = text.replace(ambiguous["mark"], "")
    if not (match := _COUNT.fullmatch(text)):
        raise ValueError('Must be a whole number, or "unlimited".')
    return int(re.sub(r"\D", "", match["whole"]))


def flag_word(text: str) -> str:
    """Strip the number formatting of exports and spreadsheets, as in `'-1` and `1.0`."""
    word = unicodedata.normalize("NFKC", text).lower().lstrip("'")
    return word.rstrip("0")[:-1] if word.endswith((".0", ",0", ".00", ",00")) else word


def is_true(text: str) -> bool:
    return flag_word(text) in TRUE


def read_flag(text: str) -> bool:
    word = flag_word(text)
    if word not in TRUE and word not in FALSE:
        raise ValueError("Must be yes or no.")
    return word in TRUE


def read_image(text: str) -> str:
    """Return the first URL of a comma-separated list."""
    return re.split(r", ?(?=https?://)", text, maxsplit=1)[0]


def read_options(text: str) -> dict[str, str]:
    """Read `Size: M; Colour: Black`, or a JSON object of strings."""
    if text.startswith("{"):
        options: dict[str, str] = orjson.loads(text)
        if all(isinstance(value, str) for value in options.values()):
            return options
    else:
        pairs = [
            re.split("[:=]", part, maxsplit=1) for part in _OPTION_SEPARATOR.split(text) if part
        ]
        if all(len(pair) == 2 for pair in pairs):
            return {pair[0]: pair[1] for pair in pairs}
    raise ValueError("Write options as Size: M; Colour: Black.")


def _check_number(text: str) -> None:
    if len(text) > MAX_NUMBER_LENGTH:
        raise ValueError("This is too long for a number.")
    if _NEGATIVE.fullmatch(read_text(text)):
        raise ValueError("Must not be negative.")
