"""`python -m sarvex` is the `sarvex` command."""

from __future__ import annotations

import os
import sys

if __name__ == "__main__":
    # `-m` puts the current folder first on the import path, where a user's `orders` or `stripe.py`
    # would replace the real package. It goes last instead, since it may hold custom settings.
    root = os.path.dirname(os.path.dirname(__file__))  # noqa: PTH120 pathlib could be replaced too
    if not sys.flags.safe_path and sys.path[0] != root:
        folder = sys.path.pop(0)
        sys.path += [folder] if root in sys.path else [root, folder]

    from sarvex.cli import main

    main()
