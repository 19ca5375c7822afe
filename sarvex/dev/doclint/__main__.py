from __future__ import annotations

import os
import sys

import django

from sarvex.config.garbage_collection import raise_gc_threshold
from sarvex.dev.servers import CHECKOUT


def main() -> None:
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
    raise_gc_threshold()
    django.setup()
    from sarvex.dev.doclint.checks import problems  # imports models

    if found := problems(CHECKOUT):
        print("\n".join(found))
        sys.exit("Fix these, or list names from other software in sarvex/dev/doclint/external.txt.")


if __name__ == "__main__":
    main()
