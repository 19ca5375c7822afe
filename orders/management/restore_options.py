"""The options that `restore` and `after_restore` share."""

from __future__ import annotations

from pathlib import Path

from django.core.management.base import CommandError, CommandParser

from orders.revocations.log_files import Logs, UnreadableLog, read_logs


def add_access_options(parser: CommandParser) -> None:
    parser.add_argument(
        "--log",
        action="append",
        default=[],
        type=Path,
        metavar="PATH",
        help=(
            "also apply the revocations and erasures in this log file or folder, or - for standard"
            " input; repeat it for several. SARVEX_REVOCATION_DIR is always read"
        ),
    )
    mandates = parser.add_mutually_exclusive_group()
    mandates.add_argument(
        "--keep-mandates",
        action="store_true",
        help="leave mandates and budgets active, unless a log says that they were stopped",
    )
    mandates.add_argument(
        "--suspend-mandates",
        action="store_true",
        help="suspend the closed merchants' mandates; the default for a restore's first run",
    )
    parser.add_argument(
        "--keep-sessions",
        action="store_true",
        help="keep sessions, OAuth tokens, sign-in codes and invitations",
    )
    parser.add_argument(
        "--sign-out-assistants",
        action="store_true",
        help="delete all OAuth tokens, even with --keep-sessions or on a later run",
    )


def logs_at(paths: list[Path]) -> Logs:
    try:
        return read_logs(map(Path, paths))
    except UnreadableLog as error:
        raise CommandError(f"{error} Nothing was changed.") from error
