"""Rewrite each generated page that is out of date."""

from __future__ import annotations

import os

import django


def main() -> None:
    os.environ["DJANGO_SETTINGS_MODULE"] = "sarvex.settings"  # without anyone's extensions
    os.environ.setdefault("SARVEX_INSECURE_HTTP", "1")  # needs no SECRET_KEY
    django.setup()
    from sarvex.dev.reference.pages import stale_pages  # imports models

    for path, text in stale_pages().items():
        path.write_text(text, "utf-8")
        print(f"wrote {path}")


if __name__ == "__main__":
    main()
