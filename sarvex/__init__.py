"""The Django project: settings, URLs, middleware and process entry points."""

from importlib import import_module

# Installs the aliases of this package's old paths, which a script can import before Django's setup.
import_module("orders.aliases")

__version__ = "0.6.0"  # the same as in pyproject.toml
