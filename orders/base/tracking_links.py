"""Links to carriers' tracking pages."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from urllib.parse import quote

from orders.base.order_items import Parcel

MAX_URL_LENGTH = 2000
# A link in a shipping file. People often leave out the scheme.
LINK = re.compile(r'(?:https?://|\b(?:[a-z0-9-]{1,63}\.){1,5}[a-z]{2,9}/)[^\s",;|]*', re.IGNORECASE)
_BPOST = "https://track.bpost.cloud/btr/web/#/search?itemCode="
_CORREOS = "https://www.correos.es/es/es/herramientas/localizador/envios/detalle?tracking-number="
_DPD = "https://tracking.dpd.de/status/en_US/parcel/"
_EVRI = "https://www.evri.com/track/parcel/"
_HERMES = "https://www.myhermes.de/empfangen/sendungsverfolgung/sendungsinformation#"
_INPOST = "https://inpost.pl/sledzenie-przesylek?number="
_MONDIAL_RELAY = "https://www.mondialrelay.fr/suivi-de-colis/?numeroExpedition="
_POSTNL = "https://jouw.postnl.nl/track-and-trace/"
# Networks that share a name. A country in the carrier's name wins over the destination.
_NATIONAL = {
    "correos (de )?(es|espa[nñ]a|spain)": _CORREOS,
    r"correos (del? \w+|express|mx|m[eé]xico|cl|chile|cr|costa rica)": None,
    "dpd ?local": "https://track.dpdlocal.co.uk/search?reference=",
    "dpd ?(co )?(uk|gb|gg|im|je|united kingdom)": "https://track.dpd.co.uk/search?reference=",
    "dpd (de|germany|deutschland|at|austria|be|belgium|nl|netherlands|nederland)": _DPD,
    "dpd (fr|france)": "https://www.dpd.fr/trace/",
    "dpd (ie|ireland)": "https://tracking.dpd.ie/?deviceType=5&consignmentNumber=",
    "dpd (pl|poland|polska)": "https://tracktrace.dpd.com.pl/parcelDetails?p1=",
    "gls (usa?|ca|canada)": None,
    "hermes (de|germany|deutschland)": _HERMES,
    "hermes (uk|gb|united kingdom|evri)": _EVRI,
    "inpost (es|espa[nñ]a|spain|pt|portugal|fr|france)": None,
    "inpost (it|italia|italy)": "https://inpost.it/trova-il-tuo-pacco?number=",
    "inpost (pl|poland|polska)": _INPOST,
    "inpost (uk|gb|united kingdom)": "https://inpost.co.uk/tracking/result?parcel_code=",
}
# By the first words of the carrier's name. The first match wins.
_PAGES = {
    "an ?post": "https://www.anpost.com/Post-Parcels/Track/History?item=",
    "(austrian?|(ö|oe?)sterreichische) ?post|post at": "https://www.post.at/s/sendungsdetails?snr=",
    "(swiss|(die )?schweizerische) ?post|post ?ch|(la )?poste suisse|(la )?posta svizzera": (
        "https://service.post.ch/ekp-web/ui/entry/search/"
    ),
    "aus(tralia)? ?post": "https://auspost.com.au/mypost/track/#/details/",
    "b ?post": _BPOST,
    "canada ?post": "https://www.canadapost-postescanada.ca/track-reperage/en#/search?searchFor=",
    "colissimo|la ?poste": "https://www.laposte.fr/outils/suivre-vos-envois?code=",
    "correos": _CORREOS,
    "(deutsche?|dt) ?post": "https://www.deutschepost.de/de/s/sendungsverfolgung.html?piececode=",
    "dhl": "https://www.dhl.com/global-en/home/tracking.html?tracking-id=",
    "dpd": _DPD,
    "evri": _EVRI,
    "fed ?ex": "https://www.fedex.com/fedextrack/?trknbr=",
    "gls": "https://gls-group.com/EU/en/parcel-tracking?match=",
    "hermes": _HERMES,
    "in ?post": _INPOST,
    "mondial ?rela(y|is)": _MONDIAL_RELAY,
    "nz ?post": "https://www.nzpost.co.nz/tools/tracking?trackid=",
    "ontrac": "https://www.ontrac.com/tracking/?number=",
    "poste ?(italiane|it|delivery)": "https://www.poste.it/cerca/index.html#/risultati-spedizioni/",
    "post ?nl": _POSTNL,
    "post ?nord": "https://tracking.postnord.com/en/?id=",
    "royal ?mail": "https://www.royalmail.com/track-your-item#/tracking-results/",
    "ups": "https://www.ups.com/track?tracknum=",
    "usps": "https://tools.usps.com/go/TrackConfirmAction?tLabels=",
}
# These pages also need the destination, after the number.
_DESTINATIONS = {
    _BPOST: "&postalCode={postcode}",
    _MONDIAL_RELAY: "&codePostal={postcode}",
    _POSTNL: "-{country}-{postcode}",
}

Address = Mapping[str, str] | None


def carrier_link(
    carrier: str | None, tracking_number: str | None, address: Address = None
) -> str | None:
    """Return the parcel's page at a known carrier. A service may follow, as in "UPS Ground"."""
    number = quote("".join((tracking_number or "").split()), safe="")
    address = address or {}
    country = (address.get("country") or "").upper()
    if not (number and (page := _carrier_page(carrier or "", country))):
        return None
    postcode = quote("".join((address.get("postal_code") or "").split()).upper(), safe="")
    suffix = _DESTINATIONS.get(page, "") if country and postcode else ""
    return page + number + suffix.format(country=quote(country), postcode=postcode)


@lru_cache(maxsize=256)
def _carrier_page(carrier: str, country: str) -> str | None:
    words = re.findall(r"[^\W_]+", re.sub(r"my\W?(?=hermes)", "", carrier.casefold()))
    if not words:
        return None
    name = " ".join(words)
    lookups = (_NATIONAL, name), (_NATIONAL, f"{words[0]} {country.lower()}"), (_PAGES, name)
    pages = (
        page
        for table, text in lookups
        for pattern, page in table.items()
        if re.match(rf"({pattern})\b", text)
    )
    return next(pages, None)


def with_link(parcel: Parcel, address: Address = None) -> Parcel:
    """Return the parcel with its carrier's link, unless it has a link already."""
    tracking = parcel["carrier"], parcel["tracking_number"]
    return {**parcel, "tracking_url": parcel["tracking_url"] or carrier_link(*tracking, address)}


def custom_link(parcel: Parcel, address: Address = None) -> str | None:
    """Return the parcel's link, unless Sarvex built it. Up to 0.5.0, it ignored the address."""
    tracking = parcel["carrier"], parcel["tracking_number"]
    derived = carrier_link(*tracking, address), carrier_link(*tracking)
    return None if parcel["tracking_url"] in derived else parcel["tracking_url"]
