"""Spain's autonomous communities, which people write in place of the data set's provinces."""

from __future__ import annotations

from orders.base.geography.countries import fold

# Each ISO 3166-2 suffix, with its provinces and its names.
_SPAIN = {
    "AN": ("AL CA CO GR H J MA SE", "Andalucía,Andalusia"),
    "AR": ("HU TE Z", "Aragón"),
    "AS": ("O", "Principado de Asturias"),
    "CB": ("S", "Cantabria"),
    "CL": ("AV BU LE P SA SG SO VA ZA", "Castilla y León,Castile and León"),
    "CM": ("AB CR CU GU TO", "Castilla-La Mancha,Castile-La Mancha"),
    "CN": ("GC TF", "Canarias,Islas Canarias,Canary Islands"),
    "CT": ("B GI L T", "Cataluña,Catalunya,Catalonia"),
    "EX": ("BA CC", "Extremadura"),
    "GA": ("C LU OR PO", "Galicia"),
    "IB": ("PM", "Baleares,Balears,Balearic Islands,Mallorca,Menorca,Ibiza"),
    "MC": ("MU", "Región de Murcia"),
    "MD": ("M", "Comunidad de Madrid,Community of Madrid"),
    "NC": ("NA", "Comunidad Foral de Navarra,Navarre"),
    "PV": ("BI SS VI", "País Vasco,Euskadi,Basque Country"),
    "RI": ("LO", "Rioja"),
    "VC": ("A CS V", "Comunidad Valenciana,Comunitat Valenciana,Valencian Community,Valencia"),
}
_PROVINCES = {code: frozenset(provinces.split()) for code, (provinces, _) in _SPAIN.items()}
_CODES = {
    fold(name): code
    for code, (_, names) in _SPAIN.items()
    for name in (code, f"ES-{code}", *names.split(","))
}


def communities(country: str) -> dict[str, frozenset[str]]:
    """Return the provinces of each community."""
    return _PROVINCES if country == "ES" else {}


def community_code(country: str, text: str) -> str | None:
    return _CODES.get(fold(text)) if country == "ES" else None
