"""Links to carriers' tracking pages."""

from __future__ import annotations

import re
from urllib.parse import quote

from orders.base.order_items import Parcel

MAX_URL_LENGTH = 2000
# By the first words of the carrier's name; the first match wins. DPD Local and GLS in North
# America are separate networks with their own sites.
_PAGES = {
    "aus(tralia)? ?post": "https://auspost.com.au/mypost/track/#/details/",
    "canada ?post": "https://www.canadapost-postescanada.ca/track-reperage/en#/search?searchFor=",
    "colissimo|la ?poste": "https://www.laposte.fr/outils/suivre-vos-envois?code=",
    "dhl": "https://www.dhl.com/global-en/home/tracking.html?tracking-id=",
    "dpd ?(uk|gb)": "https://track.dpd.co.uk/search?reference=",
    "dpd(?! local)": "https://tracking.dpd.de/status/en_US/parcel/",
    "evri": "https://www.evri.com/track/parcel/",
    "fed ?ex": "https://www.fedex.com/fedextrack/?trknbr=",
    "gls(?! us| canada)": "https://gls-group.com/EU/en/parcel-tracking?match=",
    "nz ?post": "https://www.nzpost.co.nz/tools/tracking?trackid=",
    "ontrac": "https://www.ontrac.com/tracking/?number=",
    "royal ?mail": "https://www.royalmail.com/track-your-item#/tracking-results/",
    "ups": "https://www.ups.com/track?tracknum=",
    "usps": "https://tools.usps.com/go/TrackConfirmAction?tLabels=",
}


def carrier_link(carrier: str | None, tracking_number: str | None) -> str | None:
    """Return the parcel's page at a known carrier. A service may follow, as in "UPS Ground"."""
    number = "".join((tracking_number or "").split())
    if not (carrier and number):
        return None
    name = " ".join(re.findall(r"[^\W_]+", carrier.casefold()))
    pages = (page for pattern, page in _PAGES.items() if re.match(rf"({pattern})\b", name))
    return next((page + quote(number, safe="") for page in pages), None)


def with_link(parcel: Parcel) -> Parcel:
    """Return the parcel with its carrier's link, unless it has a link already."""
    link = parcel["tracking_url"] or carrier_link(parcel["carrier"], parcel["tracking_number"])
    return {**parcel, "tracking_url": link}


def custom_link(parcel: Parcel) -> str | None:
    """Return the parcel's link, unless it follows from the carrier and tracking number."""
    derived = carrier_link(parcel["carrier"], parcel["tracking_number"])
    return None if parcel["tracking_url"] == derived else parcel["tracking_url"]
