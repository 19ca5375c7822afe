"""deploy_files FOLDER: write the systemd units and proxy configurations of docs/deploy/."""

from __future__ import annotations

from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from django.conf import settings
from django.core.management.base import BaseCommand, CommandError, CommandParser

from sarvex.checks import host_of

EXAMPLE_HOST, EXAMPLE_UPSTREAM = "pay.example.com", "127.0.0.1:8000"
HTTPS_PORT = 443


class Command(BaseCommand):
    help = (
        "Write the systemd units and the configurations for Caddy and nginx into a folder, with the"
        " host and port of SARVEX_URL and the PORT of this installation."
    )
    requires_system_checks = ()

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument(
            "folder",
            metavar="FOLDER",
            type=Path,
            help="the output folder; created if it is missing",
        )

    def handle(self, *args: Any, folder: Path, **options: Any) -> None:
        if not settings.SARVEX_URL:
            raise CommandError("SARVEX_URL is not set: run this in the folder that has your .env")
        if not (host := host_of(settings.SARVEX_URL)):
            raise CommandError("SARVEX_URL is malformed: write it like https://pay.example.com")
        url = urlsplit(settings.SARVEX_URL)
        port = (url.port if url.scheme == "https" else None) or HTTPS_PORT
        if port == settings.PORT:
            raise CommandError(f"the proxy needs port {port} for SARVEX_URL: change PORT")
        files = {
            folder / source.name: _render(source, host=host, port=port)
            for source in sorted((settings.DOCS_DIR / "deploy").iterdir())
        }
        try:
            for path, content in files.items():
                if path.exists() and path.read_bytes() != content:
                    raise CommandError(f"{path} exists and differs: choose another folder")
            folder.mkdir(parents=True, exist_ok=True)
            for path, content in files.items():
                path.write_bytes(content)
                self.stdout.write(str(path))
        except OSError as error:
            raise CommandError(f"cannot write to {folder}: {error.strerror}") from None


def _render(source: Path, *, host: str, port: int) -> bytes:
    text = source.read_text("utf-8").replace(EXAMPLE_UPSTREAM, f"127.0.0.1:{settings.PORT}")
    if port != HTTPS_PORT:
        text = text.replace(f"{HTTPS_PORT} ssl;", f"{port} ssl;")
        text = text.replace("https://$host", f"https://$host:{port}")
        text = text.replace(f"{EXAMPLE_HOST} {{", f"{EXAMPLE_HOST}:{port} {{")
    return text.replace(EXAMPLE_HOST, host).encode()
