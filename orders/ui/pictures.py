"""Let a page show the merchant's product pictures."""

from django.conf import settings
from django.views.decorators.csp import csp_override

# Merchants host their own product images, so any host is allowed.
with_pictures = csp_override(settings.SECURE_CSP | {"img-src": ["'self'", "*"]})
