"""The Django project: settings, URLs, middleware and process entry points."""

__version__ = "0.7.0"  # the same as in pyproject.toml
