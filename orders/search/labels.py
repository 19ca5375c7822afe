"""Strip labels from search queries: `order no.`, `Mrs`, `euros`."""

from __future__ import annotations

import re

from orders.currencies import amounts_in

_NUMBER = r"(?:number|num|no|nr|n[°º]|№|id|ref(?:erence)?|code)"
_NOUN = (
    r"(?:order|purchase|invoice|receipt|confirmation|tracking|bank|refund|trace|payment"
    r"|transaction|arn|stan|rrn|tel|phone|mobile)"
)
# A hyphen or underscore after the word makes it part of an id, as in `order-1002`.
_ID_LABEL = re.compile(
    rf"(?:(?:my|the|your) )?(?:(?:{_NOUN}|{_NUMBER})[.:#\s]+|(?:order|n[°º]|№)(?=\d)|#\s*)+"
    r"(?:is )?",
    re.IGNORECASE,
)
_AMOUNT_LABEL = re.compile(
    r"(?<!\S)(?:refund(?:ed)?|amount|total|paid|payment|charged?)(?: of| for)?:?(?!\S)",
    re.IGNORECASE,
)
_TITLE = (
    r"(?:mrs?|ms|miss|mx|mister|madam|dr|doctor|prof|professor|rev|sir|dame|lady|lord|herrn?|frau"
    r"|mme|mlle|madame|monsieur|sra?|srta|se[nñ]ora?|sig|signor[ae]?|dott|dhr|mevr|mevrouw)"
)
_TITLES = re.compile(
    rf"(?<!\S)(?:{_TITLE}(?:\.\s*|\s+)(?:(?:and|&)\s+)?)+(?=[^\W\d_])", re.IGNORECASE
)
_SUFFIX = re.compile(r"(?<=[^\W\d_]),?\s+(?:jr|sr|esq|ph\.?d)\.?(?!\S)", re.IGNORECASE)

_DOLLARS = "usd aud cad hkd nzd sgd twd"
# A currency's name, and the codes that it can mean.
_CURRENCIES = {
    r"euros?": "eur",
    r"(?:british |uk )?pounds?(?: sterling)?|sterling|quid": "gbp",
    r"dollars?|bucks?": _DOLLARS,
    r"(?:u\.?s\.?|american) dollars?": "usd",
    r"canadian dollars?|ca?\$": "cad",
    r"australian dollars?|au?\$": "aud",
    r"new zealand dollars?|nz\$": "nzd",
    r"hong kong dollars?|hk\$": "hkd",
    r"singapore dollars?|sg?\$": "sgd",
    r"(?:japanese )?yen": "jpy",
    r"yuan|renminbi|rmb": "cny",
    r"(?:swiss )?francs?|franken": "chf",
    r"kron(?:e|er|a|or|ur)|crowns?": "dkk isk nok sek czk",
    r"korun[ay]?": "czk",
    r"z[lł]ot(?:ys?|ych)": "pln",
    r"forints?": "huf",
    r"rupees?|rs\.?": "inr lkr npr pkr",
    r"pesos?": "ars clp cop mxn php",
    r"real|reais": "brl",
    r"dinars?": "bhd jod kwd rsd tnd",
    r"dirhams?": "aed mad",
    r"ri[y]?als?": "omr qar sar",
    r"shekels?": "ils",
    r"lira": "try",
    r"rand": "zar",
    r"baht": "thb",
    r"ringgit": "myr",
    r"rupiah": "idr",
    r"won": "krw",
}
_NAMED_AMOUNT = re.compile(r"(?P<before>\D*?) ?(?P<number>\d[\d .,']*?) ?(?P<after>\D*)")


def without_id_label(text: str) -> str:
    """Return `1002` for `Order no. 1002` or `#1002`; "" if the text is not a labelled number."""
    label = _ID_LABEL.match(text)
    number = text[label.end() :].strip().rstrip(".,?") if label else ""
    return number if any(map(str.isdigit, number)) else ""


def without_amount_label(text: str) -> str:
    """Return `12.50` for `refund of 12.50`."""
    return " ".join(_AMOUNT_LABEL.sub("", text).split()) if re.search(r"\d", text) else text


def without_titles(text: str) -> str:
    """Return `Smith` for `Mr and Mrs Smith`. A title alone may be a name, and is kept."""
    return text if "@" in text else _SUFFIX.sub("", _TITLES.sub("", text))


def amounts_with_currency_names(text: str) -> dict[int, list[str]]:
    """Like `amounts_in`, but the currency may also be spelt out, as in `44.55 euros`."""
    match = _NAMED_AMOUNT.fullmatch(text)
    name = (match["before"] + match["after"]).lower() if match else ""
    codes = next((codes for names, codes in _CURRENCIES.items() if re.fullmatch(names, name)), "")
    if not (match and codes):
        return amounts_in(text)
    named = {
        amount: [code for code in currencies if code in codes.split()]
        for amount, currencies in amounts_in(match["number"]).items()
    }
    return {amount: currencies for amount, currencies in named.items() if currencies}
