"""Build the plugin's ZIP file, with one shop's settings."""

from __future__ import annotations

from io import BytesIO
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile

SOURCE = Path(__file__).with_name("plugin")


def plugin_archive(*, url: str, merchant_id: str, key: str) -> bytes:
    """The settings are PHP, because a web server would show any other file to visitors."""
    constants = {"URL": url, "MERCHANT": merchant_id, "KEY": key}
    config = "<?php\n/** KEY can refund orders. Keep this file secret. */\n\nnamespace Sarvex;\n\n"
    config += "".join(f"const {name} = {_literal(value)};\n" for name, value in constants.items())
    files = {path.name: path.read_text("utf-8") for path in sorted(SOURCE.glob("[a-z]*"))}
    content = BytesIO()
    with ZipFile(content, "w", ZIP_DEFLATED) as archive:
        for name, text in (files | {"config.php": config}).items():
            archive.writestr(f"sarvex/{name}", text)
            # The default mode hides an unzipped file from the web server's user.
            archive.getinfo(f"sarvex/{name}").external_attr = 0o100644 << 16
    return content.getvalue()


def _literal(text: str) -> str:
    escaped = text.replace("\\", "\\\\").replace("'", "\\'")
    return f"'{escaped}'"
