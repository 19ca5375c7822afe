"""Memory-efficient JSON encoding for stored responses and events."""

from __future__ import annotations

from typing import Any

import orjson


def encoded(document: Any) -> bytes:
    """Encode a document as JSON, in a buffer with no spare capacity.

    orjson over-allocates: about 16 KB for a 1 KB payment intent. A copy is cheap, and the sandbox
    stores many responses and events.
    """
    return bytes(memoryview(orjson.dumps(document)))
