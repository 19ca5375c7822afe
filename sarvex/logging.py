"""Structured logs: JSON lines on standard output, without secrets or personal data.

Events carry ids and codes, and never bodies, headers, tokens, buyer data or provider responses. As
a second defence, every line passes through `audit.masking`. That includes libraries' lines, because
the process has only one handler.
"""

from __future__ import annotations

import json
import logging
import os
import re
import sys
import threading
from collections.abc import MutableMapping
from datetime import UTC, datetime
from functools import lru_cache
from types import TracebackType
from typing import Any, TextIO, cast

import orjson
import structlog

from audit.masking import error_report, mask, masked

log = structlog.get_logger(__name__)

Event = MutableMapping[str, Any]

_REQUESTS = logging.getLogger("sarvex.request")
_GENERATED_REQUEST_ID = re.compile(r"req_[0-9a-f]{32}")
_mask_recurring = lru_cache(maxsize=1024)(mask)


def configure(options: dict[str, Any]) -> None:
    """Set up logging for the process. `options["level"]` is the minimum level."""
    context: list[Any] = [
        structlog.contextvars.merge_contextvars,
        structlog.stdlib.add_log_level,
        structlog.stdlib.add_logger_name,
        structlog.processors.TimeStamper(fmt="iso", utc=True),
    ]
    structlog.configure(
        processors=[
            structlog.stdlib.filter_by_level,
            structlog.stdlib.PositionalArgumentsFormatter(),
            *context,
            structlog.stdlib.ProcessorFormatter.wrap_for_formatter,
        ],
        logger_factory=structlog.stdlib.LoggerFactory(),
        wrapper_class=structlog.stdlib.BoundLogger,
        cache_logger_on_first_use=True,
    )
    output = _Output(sys.stdout)
    output.setFormatter(
        structlog.stdlib.ProcessorFormatter(
            foreign_pre_chain=context,
            processors=[
                structlog.stdlib.ProcessorFormatter.remove_processors_meta,
                _format_exception,
                _rendered,
            ],
        )
    )
    _replace_handlers(output)
    logging.getLogger().setLevel(options["level"])
    logging.getLogger("sarvex.revocations").setLevel(logging.INFO)  # a restore needs them
    logging.getLogger("django.request").addFilter(_filter_request_record)
    # Below these levels, the libraries log SQL parameters and request bodies.
    logging.getLogger("django.db.backends").setLevel(logging.INFO)
    logging.getLogger("stripe").setLevel(logging.WARNING)  # the other SDKs have no logger
    logging.getLogger("urllib3").setLevel(logging.INFO)  # URLs with tokens and signed report links
    for name in ("oauthlib", "oauth2_provider"):  # codes and tokens
        logging.getLogger(name).setLevel(logging.INFO)
    # At INFO, it logs every normal process exit.
    logging.getLogger("multiprocessing").setLevel(logging.WARNING)
    if options["level"] != "DEBUG":  # three lines for each task, and one is due every second
        for name in ("celery.beat", "celery.worker.strategy", "celery.app.trace"):
            logging.getLogger(name).setLevel(logging.WARNING)
    os.environ.pop("STRIPE_LOG", None)  # it makes the SDK print bodies to standard error
    logging.captureWarnings(True)
    sys.excepthook = _print_uncaught_exception
    threading.excepthook = _log_thread_exception
    sys.unraisablehook = _log_unraisable_exception


def log_request(*, request_id: str, method: str, route: str, status: int, ms: float) -> None:
    """Write a request's log line, as `structlog` would but at a fraction of the cost."""
    if not _REQUESTS.isEnabledFor(logging.INFO):
        return
    output = _only_output(_REQUESTS)
    if output is None:
        structlog.get_logger(_REQUESTS.name).info(
            "request", method=method, route=route, status=status, ms=ms, request_id=request_id
        )
        return
    line = {
        "method": _mask_recurring(method),
        "route": _mask_recurring(route),
        "status": status,
        "ms": ms,
        "event": "request",
        "request_id": request_id
        if _GENERATED_REQUEST_ID.fullmatch(request_id)
        else mask(request_id),
        "level": "info",
        "logger": _REQUESTS.name,
        "timestamp": datetime.now(UTC),
    }
    output.write_line(orjson.dumps(line, option=orjson.OPT_UTC_Z).decode())


def _only_output(logger: logging.Logger) -> _Output | None:
    """Return Sarvex's handler, unless custom settings have added a handler or a filter."""
    handlers = logging.root.handlers
    if len(handlers) != 1 or logger.handlers or logger.filters or not logger.propagate:
        return None
    return handlers[0] if isinstance(handlers[0], _Output) else None


def mask_standard_error() -> None:
    """Mask what libraries print to standard error without a logger; for servers, not commands."""
    if not isinstance(sys.stderr, _MaskedStream):
        sys.stderr = cast("TextIO", _MaskedStream(sys.stderr))


class _Output(logging.StreamHandler[TextIO]):
    """The process's only log handler."""

    def write_line(self, line: str) -> None:
        """Write a line that is already masked and rendered."""
        self.acquire()
        try:
            self.stream.write(line + self.terminator)
            self.stream.flush()
        except OSError, ValueError:
            return  # the stream is closed
        finally:
            self.release()

    def handleError(self, record: logging.LogRecord) -> None:  # noqa: N802 (the library's name)
        """Log only the failed record's source location. The default prints unmasked values."""
        line = {"event": "log_line_unwritable", "level": "error", "logger": record.name}
        where = f"{record.pathname}:{record.lineno}"
        try:
            self.stream.write(orjson.dumps({**line, "where": where}).decode() + self.terminator)
        except OSError, ValueError:
            return  # the stream is closed


class _MaskedStream:
    def __init__(self, stream: TextIO) -> None:
        self._stream = stream

    def write(self, text: str) -> int:
        """Mask each write. An error's text arrives in one write, so no quoted row is split."""
        self._stream.write(mask(text))
        return len(text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


def _replace_handlers(output: logging.Handler) -> None:
    """Remove all other handlers, and propagate every record to the root logger."""
    for logger in logging.root.manager.loggerDict.values():
        if isinstance(logger, logging.Logger):
            logger.handlers, logger.propagate = [], True
    logging.root.handlers = [output]
    logging.lastResort = output


def _format_exception(_: Any, __: str, event: Event) -> Event:
    """Replace the error by its masked report."""
    exc_info = event.pop("exc_info", None)
    error = exc_info if isinstance(exc_info, BaseException) else None
    if error is None and exc_info:
        error = (exc_info if isinstance(exc_info, tuple) else sys.exc_info())[1]
    if error is not None:
        event["exception"] = error_report(error)
    return event


def _rendered(_: Any, __: str, event: Event) -> str:
    line = masked(event)
    try:
        return orjson.dumps(line).decode()
    except orjson.JSONEncodeError:  # a lone surrogate, or an integer of more than 64 bits
        return json.dumps(line)


def _filter_request_record(entry: logging.LogRecord) -> bool:
    """Drop Django's status messages, such as "Not Found", which repeat the request's log line.

    Records with an exception are kept, but without the path, which can contain secrets.
    """
    if entry.exc_info and isinstance(entry.args, tuple) and len(entry.args) == 2:
        entry.args = (entry.args[0], "(see the line of the request)")
    return entry.exc_info is not None


def _print_uncaught_exception(
    kind: type[BaseException], error: BaseException, trace: TracebackType | None
) -> None:
    """Print a masked traceback to standard error."""
    if issubclass(kind, KeyboardInterrupt):
        sys.__excepthook__(kind, error, trace)
    else:
        print(error_report(error), file=sys.stderr)


def _log_thread_exception(args: threading.ExceptHookArgs) -> None:
    if args.exc_type is not SystemExit:
        name = args.thread.name if args.thread else ""
        log.critical("thread_ended", thread=name, exc_info=args.exc_value)


def _log_unraisable_exception(args: sys.UnraisableHookArgs) -> None:
    if log is None:  # interpreter shutdown has cleared this module
        print("error_ignored while the process ends:", args.exc_type.__name__)
        return
    log.error("error_ignored", exc_info=args.exc_value, where=type(args.object).__name__)
