"""Addresses. The cart checks them against the country's rules, and `wc/v3` does not."""

from __future__ import annotations

import re

from .shop import Record
from .wire import Params, invalid_param

FIELDS = (
    "first_name",
    "last_name",
    "company",
    "address_1",
    "address_2",
    "city",
    "state",
    "postcode",
    "country",
    "phone",
)
EMAIL = re.compile(r"[A-Za-z0-9!#$%&'*+/=?^_`{|}~.-]+@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+")
PHONE = re.compile(r"[\s#0-9_+/().-]*")
# The rules of a few countries. Any state and most postcodes are valid in the others.
STATES = {
    "US": "AL AK AZ AR CA CO CT DE DC FL GA HI ID IL IN IA KS KY LA ME MD MA MI MN MS MO MT NE NV "
    "NH NJ NM NY NC ND OH OK OR PA RI SC SD TN TX UT VT VA WA WV WI WY AA AE AP",
    "CA": "AB BC MB NB NL NT NS NU ON PE QC SK YT",
    "AU": "ACT NSW NT QLD SA TAS VIC WA",
    "DE": "DE-BW DE-BY DE-BE DE-BB DE-HB DE-HH DE-HE DE-MV DE-NI DE-NW DE-RP DE-SL DE-SN DE-ST "
    "DE-SH DE-TH",
    "IE": "CW CN CE CO DL D G KY KE KK LS LM LK LD LH MO MH MN OY RN SO TA WD WH WX WW",
    "JP": " ".join(f"JP{number:02}" for number in range(1, 48)),
    "RO": "AB AR AG BC BH BN BT BR BV B BZ CL CS CJ CT CV DB DJ GL GR GJ HR HD IL IS IF MM MH MS "
    "NT OT PH SJ SM SB SV TR TM TL VL VS VN",
}
STATE_NAMES = {
    "CA": "California",
    "NY": "New York",
    "ON": "Ontario",
    "DE-BE": "Berlin",
    "DE-BY": "Bavaria",
    "JP13": "Tokyo",
    "IE:CO": "Cork",  # the code alone is also Colorado's
    "IS": "Iași",
}
POSTCODES = {
    "US": r"\d{5}(-\d{4})?",
    "CA": r"[A-Z]\d[A-Z] ?\d[A-Z]\d",
    "GB": r"[A-Z]{1,2}\d[A-Z\d]? ?\d[A-Z]{2}",
    "DE": r"\d{5}",
    "FR": r"\d{5}",
}


def state_name(country: str, code: str) -> str:
    return STATE_NAMES.get(f"{country}:{code}") or STATE_NAMES.get(code, code)


def blank(kind: str) -> Record:
    return dict.fromkeys((*FIELDS, "email") if kind == "billing" else FIELDS, "")


def posted(params: Params, name: str, kind: str) -> Record:
    """Return the fields of a `billing` or `shipping` address that the parameter `name` sets."""
    address = {key: value for key, value in params.record(name).items() if key in blank(kind)}
    for key, value in address.items():
        if not isinstance(value, str):
            raise invalid_param(name, f"{name}[{key}] is not of type string.")
    return address


def checked(name: str, address: Record) -> Record:
    """Return a cart's address in its normal form. Raises ApiError."""
    country, postcode = address["country"].upper(), address["postcode"].upper().strip()
    if country in ("DE", "FR"):
        postcode = postcode.replace(" ", "")
    state, states = address["state"], STATES.get(country, "").split()
    if states:
        by_name = {state_name(country, code).upper(): code for code in states}
        state = by_name.get(state.upper(), state.upper())
    if country and (not re.fullmatch("[A-Z]{2}", country) or country in ("UK", "XX", "ZZ")):
        raise invalid_param(name, "Invalid country code provided.", "invalid_country")
    if state and states and state not in states:
        reason = f"The provided state ({state}) is not valid. Must be one of: {', '.join(states)}"
        raise invalid_param(name, reason, "invalid_state")
    if postcode and not re.fullmatch(POSTCODES.get(country, r"[\sA-Z0-9-]+"), postcode):
        raise invalid_param(name, "The provided postcode / ZIP is not valid", "invalid_postcode")
    if not PHONE.fullmatch(address["phone"]):
        raise invalid_param(name, "The provided phone number is not valid", "invalid_phone")
    if address.get("email") and not EMAIL.fullmatch(address["email"]):
        raise invalid_param(name, "The provided email address is not valid", "invalid_email")
    return address | {"country": country, "state": state, "postcode": postcode}
