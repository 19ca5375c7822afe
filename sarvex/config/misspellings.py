"""Find variables that were probably meant as a setting."""

from __future__ import annotations

import os
import re
from difflib import get_close_matches

from sarvex.config.variables import variables

PREFIX = "SARVEX_"
# Read by commands, not by the settings.
OTHER_VARIABLES = ("SARVEX_POSTGRES_BIN", "SARVEX_SERVER_ACCOUNT")
# Other programs' names for these settings.
SYNONYMS = {
    "EMAIL_FROM": "DEFAULT_FROM_EMAIL",
    "EMAIL_PASS": "EMAIL_HOST_PASSWORD",
    "EMAIL_SERVER": "EMAIL_HOST",
    "EMAIL_USERNAME": "EMAIL_HOST_USER",
    "FROM_EMAIL": "DEFAULT_FROM_EMAIL",
}


def misspelled_variables() -> dict[str, str]:
    """Map each variable that nothing has read to the setting that it resembles."""
    known = {*variables.names_read, *OTHER_VARIABLES}
    referenced = set(re.findall(r"\$\{?(\w+)", " ".join(os.environ.values())))
    return {
        name: setting
        for name, value in sorted(os.environ.items())
        # Kubernetes sets NAME_PORT to such a URL for each service.
        if name not in known | referenced and not value.startswith("tcp://")
        if (setting := _closest_setting(name, known))
    }


def _closest_setting(name: str, known: set[str]) -> str:
    spelling = re.sub(r"^(SMTP|MAIL)_", "EMAIL_", name.upper())
    stem = spelling.removeprefix(PREFIX)
    stems = {each.removeprefix(PREFIX): each for each in sorted(known, reverse=True)} | SYNONYMS
    if spelling.startswith((PREFIX, "EMAIL_")):
        close = [stems[match] for match in get_close_matches(stem, stems, cutoff=0.8)]
    elif "_" in stem and stem in stems:
        close = [stems[stem]]
    else:  # it is more likely to be another program's
        close = get_close_matches(spelling, known, cutoff=0.9)
    return close[0] if close else ""
