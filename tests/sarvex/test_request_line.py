"""The request's log line is the same with and without structlog."""

from __future__ import annotations

import io
import json
import logging
from datetime import datetime, timedelta

import pytest

from sarvex.logging import _Output, log_request


@pytest.fixture
def written(monkeypatch):
    """Return a function that logs a request beside other handlers and returns the lines."""
    [formatter] = {
        handler.formatter for handler in logging.root.handlers if isinstance(handler, _Output)
    }

    def write(*other_handlers, request_id="req-1", level=logging.INFO):
        output, logger = _Output(io.StringIO()), logging.getLogger("sarvex.request")
        output.setFormatter(formatter)
        with monkeypatch.context() as patch:
            patch.setattr(logging.root, "handlers", [output, *other_handlers])
            logger.setLevel(level)
            log_request(request_id=request_id, method="POST", route="checkout", status=201, ms=1.5)
            logger.setLevel(logging.NOTSET)
        return [json.loads(line) for line in output.stream.getvalue().splitlines()]

    return write


@pytest.mark.parametrize(
    "request_id",
    [
        f"req_{'4242' * 8}",
        "req-1",
        "ada@example.com",
        "4242424242424242",
        "sk_test_abcdefgh",
        '"\\',
    ],
)
def test_matches_the_line_that_structlog_writes(written, request_id):
    other = logging.StreamHandler(io.StringIO())
    [direct], [usual] = written(request_id=request_id), written(other, request_id=request_id)

    assert other.stream.getvalue()
    for line in (direct, usual):
        assert datetime.fromisoformat(line.pop("timestamp")).utcoffset() == timedelta(0)
    assert direct == usual


def test_respects_the_log_level(written):
    assert written(level=logging.WARNING) == []
