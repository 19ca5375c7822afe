from django.conf import settings

from sarvex.settings import MAILERS


def smtp_mailers(host, port):
    """Return the setting `MAILERS` for a mail server."""
    options = MAILERS["default"]["OPTIONS"] | {"host": host, "port": port}
    return {"default": MAILERS["default"] | {"OPTIONS": options}}


def smtp_options():
    """Return the options in use. A test that has called `smtp_mailers` can change them."""
    return settings.MAILERS["default"]["OPTIONS"]
