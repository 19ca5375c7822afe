"""Places that have an EU country's addresses, but lie outside its VAT area.

See Directive 2006/112/EC, Article 6. Åland and overseas France are in `territories`.
"""

from __future__ import annotations

from collections.abc import Mapping

from orders.base.geography.addresses import normalized
from orders.base.geography.communities import community_code
from orders.base.geography.countries import fold

# By country and state code: the postal prefixes and other names. Codes of three letters are
# Sarvex's own, because ISO 3166-2 has none for these places.
OUTSIDE_VAT_AREA: dict[str, dict[str, tuple[tuple[str, ...], str]]] = {
    "DE": {
        "BUS": (("78266",), "Büsingen,Buesingen,Büsingen am Hochrhein"),
        "HGL": (("27498",), "Helgoland,Heligoland"),
    },
    "ES": {
        "CE": (("51",), "Ceuta"),
        "GC": (
            ("35",),
            "Las Palmas,Las Palmas de Gran Canaria,Gran Canaria,Lanzarote,Fuerteventura",
        ),
        "ML": (("52",), "Melilla"),
        "TF": (("38",), "Santa Cruz de Tenerife,Tenerife,La Gomera,El Hierro"),
        "CN": ((), "Canarias"),
    },
    "FR": {"TF": (("984",), "TAAF")},
    "GR": {"69": (("63086", "63087"), "Mount Athos,Agion Oros,Άγιον Όρος,Άγιο Όρος")},
    "IT": {
        "CAM": (("22061",), "Campione d'Italia"),
        "LIV": (("23041",), "Livigno"),
        "SCV": (("00120",), "Città del Vaticano,Vatican City"),
    },
}
# Campione and Livigno used to share these with towns inside the area, and people still write them.
_SHARED_POSTAL_CODES = {("IT", "22060"), ("IT", "23030")}


def place_outside_vat_area(address: Mapping[str, str]) -> str:
    """Return the place's state code, or "". The postal code decides, or else the state or city."""
    if not (places := OUTSIDE_VAT_AREA.get(country := address.get("country", ""))):
        return ""
    fields = normalized(address)
    postal_code = fields.get("postal_code", "").replace(" ", "")
    if postal_code and (country, postal_code) not in _SHARED_POSTAL_CODES:
        found = (code for code, (prefixes, _) in places.items() if postal_code.startswith(prefixes))
        return next(found, "")
    state = fields.get("state", "").upper().removeprefix(f"{country}-")
    typed = {fold(community_code(country, state) or state), fold(fields.get("city", ""))}
    for code, (_, names) in places.items():
        if typed.intersection(map(fold, (code, *names.split(",")))):
            return code
    return ""
