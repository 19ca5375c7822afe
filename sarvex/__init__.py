"""The Django project: settings, URLs, middleware and process entry points."""

__version__ = "0.5.0"  # the same as in pyproject.toml
