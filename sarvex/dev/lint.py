"""The static part of `make check`: run every check, and report those that fail."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from sarvex.dev.servers import CHECKOUT

BIN = Path(sys.executable).parent


def main() -> None:
    with ThreadPoolExecutor(2) as pool:  # mypy takes longer than all the others together
        results = {name: pool.submit(_passes, name, command) for name, command in _checks().items()}
    if failed := [name for name, passed in results.items() if not passed.result()]:
        sys.exit(f"lint: failed: {', '.join(failed)}")
    print("lint: everything passed")


def _checks() -> dict[str, list[str | Path]]:
    manage: list[str | Path] = [sys.executable, "manage.py"]
    deploy = ["check", "--deploy", "--fail-level", "WARNING"]
    return {
        "ruff": [BIN / "ruff", "check", "--quiet", "."],
        "format": [BIN / "ruff", "format", "--check", "--quiet", "."],
        "types": [BIN / "mypy"],
        "layers": [BIN / "lint-imports", "--no-cache"],
        "migrations": [*manage, "makemigrations", "--check", "--dry-run"],
        "locks": [sys.executable, "-m", "sarvex.dev.migration_locks"],
        "docs": [sys.executable, "-m", "sarvex.dev.doclint"],
        "deploy": [*manage, *deploy],
    }


def _passes(name: str, command: list[str | Path]) -> bool:
    """Run one check; its output is shown when it fails."""
    started = time.monotonic()
    development = os.environ | {"SARVEX_INSECURE_HTTP": "1"}  # which needs no SECRET_KEY
    environment = _production_environment() if name == "deploy" else development
    result = subprocess.run(
        command,
        cwd=CHECKOUT,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    passed = result.returncode == 0
    summary = f"lint: {name}: {'ok' if passed else 'FAILED'} ({time.monotonic() - started:.1f} s)\n"
    sys.stdout.write(summary if passed else f"{summary}{result.stdout}\n")  # one write per thread
    return passed


def _production_environment() -> dict[str, str]:
    """Return a production environment with dummy secrets and URLs, ignoring local settings."""
    return {
        "PATH": os.environ.get("PATH", os.defpath),
        "SARVEX_HOME": tempfile.gettempdir(),
        "SECRET_KEY": "only-for-this-check-" + "0123456789abcdefghij" * 3,
        "SARVEX_ENCRYPTION_KEYS": "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=",
        "SARVEX_METRICS_TOKEN": "only-for-this-check-0123456789",
        "ALLOWED_HOSTS": "shop.example.com",
        "SARVEX_URL": "https://shop.example.com",
        "SARVEX_PROXIES": "1",
        "DATABASE_URL": "postgresql://sarvex:secret@127.0.0.1:1/sarvex",
        "REDIS_URL": "redis://127.0.0.1:1/0",
    }


if __name__ == "__main__":
    main()
