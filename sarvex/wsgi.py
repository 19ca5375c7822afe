"""The web server's way in."""

from __future__ import annotations

import gc
import os

from django.core.wsgi import get_wsgi_application

from sarvex.logging import mask_standard_error

os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
mask_standard_error()

application = get_wsgi_application()

# Building queries allocates many short-lived objects. With Python's default threshold of 700,
# garbage collection takes about a tenth of a page's time.
gc.freeze()
gc.set_threshold(20_000)
