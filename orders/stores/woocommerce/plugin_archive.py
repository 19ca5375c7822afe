"""Build the plugin's ZIP file, with one shop's settings."""

from __future__ import annotations

import json
from io import BytesIO
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZipFile

SOURCE = Path(__file__).with_name("plugin")


def plugin_archive(*, url: str, merchant_id: str, key: str) -> bytes:
    """The plugin moves config.php into an option. Until then, its first line stops visitors."""
    config = "<?php exit; ?>\n" + json.dumps({"url": url, "merchant": merchant_id, "key": key})
    files = {path.name: path.read_text("utf-8") for path in sorted(SOURCE.glob("[a-z]*"))}
    content = BytesIO()
    with ZipFile(content, "w", ZIP_DEFLATED) as archive:
        for name, text in (files | {"config.php": config}).items():
            archive.writestr(f"sarvex/{name}", text)
            # The default mode hides an unzipped file from the web server's user.
            archive.getinfo(f"sarvex/{name}").external_attr = 0o100644 << 16
    return content.getvalue()
