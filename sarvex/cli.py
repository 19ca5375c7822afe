"""The `sarvex` command. `--help` and `--version` read no settings and write no files."""

from __future__ import annotations

import sys
import textwrap
from importlib.util import find_spec

from django.core.management import find_commands

from sarvex import __version__, installation, processes
from sarvex.background import background
from sarvex.management.execute import execute

APPS = ("audit", "idempotency", "orders", "sarvex")
HELP = """\
usage: sarvex COMMAND [options]

Development:
  run         start everything on this machine, with a demo merchant and simulated providers

Production setup:
  init       write the settings, create the database and its roles, and migrate

Production processes:
  web         serve the API, the order pages and the back office
  background  run the next three as one service
  worker      run background tasks
  beat        schedule periodic tasks
  webhooks    deliver webhooks and email

Management commands:
{commands}

  sarvex COMMAND --help   show a command's options
  sarvex help             list all management commands, including Django's
  sarvex --version        print the version

Settings come from the environment, then from .env in the current folder."""


def main() -> None:
    installation.use_current_folder()
    match sys.argv[1:]:
        case ["help", "run" | "web" | "background" | "worker" | "beat" | "webhooks" as name]:
            _dispatch(name, ["--help"])
        case ["help", "init"]:
            _init(["--help"])
        case [] | ["-h" | "--help", *_]:
            print(_help())
        case ["--version" | "version", *_]:
            print(f"sarvex {__version__}")
        case [name, *arguments]:
            _dispatch(name, arguments)


def _dispatch(name: str, arguments: list[str]) -> None:
    match name:
        case "init":
            _init(arguments)
        case "run":
            _run(arguments)
        case "web":
            processes.web(arguments)
        case "background":
            background(arguments)
        case "worker":
            processes.worker(arguments)
        case "beat":
            processes.beat(arguments)
        case "webhooks":
            execute(["sarvex", "deliver_webhooks", *arguments])
        case _:
            execute(["sarvex", name, *arguments])


def _init(arguments: list[str]) -> None:
    from sarvex.management.setup.init import init  # the services need none of it

    init(arguments)


def _run(arguments: list[str]) -> None:
    # The database servers are checked later: DATABASE_URL and REDIS_URL can replace them.
    if not all(map(find_spec, ("psutil", "aiosmtpd"))):
        sys.exit(f"sarvex: to use `sarvex run`, {installation.extra_hint('embedded')}")
    from sarvex.dev.run import run_stack

    run_stack(arguments, prog="sarvex run")


def _help() -> str:
    folders = (installation.IMPORT_ROOT / app / "management" for app in APPS)
    names = sorted(name for folder in folders for name in find_commands(str(folder)))
    return HELP.format(commands=textwrap.indent(textwrap.fill(", ".join(names), 86), "  "))
