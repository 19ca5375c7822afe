from __future__ import annotations

import os
import sys

import django

from sarvex.config.garbage_collection import collect_less_often
from sarvex.dev.servers import CHECKOUT


def main() -> None:
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "sarvex.settings")
    collect_less_often()
    django.setup()
    from sarvex.dev.doclint.checks import problems  # imports models

    if found := problems(CHECKOUT):
        print("\n".join(found))
        sys.exit("Fix these, or list names from other software in sarvex/dev/doclint/external.txt.")


if __name__ == "__main__":
    main()
