"""The Django project: settings, URLs, middleware and process entry points."""

__version__ = "0.6.0"  # the same as in pyproject.toml
