"""`python -m sarvex.dev.api_bases`: check the settings, and print `API_BASE_SETTINGS` as JSON.

`make run` reads it from a process of its own, because loading the settings has side effects.
"""

from __future__ import annotations

import json
import sys

from django.core.exceptions import ImproperlyConfigured

if __name__ == "__main__":
    try:
        from sarvex.settings import API_BASE_SETTINGS
    except ImproperlyConfigured as error:
        sys.exit(f"settings: {error}")
    json.dump(API_BASE_SETTINGS, sys.stdout)
