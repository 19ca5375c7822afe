"""The `sarvex` command. `--help` and `--version` read no settings and write no files."""

from __future__ import annotations

import sys
from importlib.util import find_spec

from sarvex import __version__, installation, processes
from sarvex.background import background
from sarvex.management.execute import execute

# A test checks that HELP describes every management command of these apps.
APPS = ("audit", "idempotency", "orders", "sarvex")
HELP = """\
usage: sarvex COMMAND [options]

Get started:
  run                      start a local demo with simulated providers
  init                     set up a production installation and its database
  deploy_files             write systemd units and Caddy and nginx configurations

Production processes:
  web                      serve the API, the order pages and the back office
  background               run worker, beat and webhooks as one service
  worker                   run background tasks
  beat                     schedule periodic tasks
  webhooks                 deliver webhooks and email, and sync stores

Merchants and stores:
  create_merchant          create a merchant and its API keys
  set_merchant             change a merchant's settings
  set_provider             check and store a payment provider's credentials
  check_provider           try each payment operation on a test account
  set_store                connect a store, or use the built-in catalogue
  import_products          import products from a CSV file
  export_feed              export a product feed for OpenAI or Google

Users and API keys:
  create_member            create a user for a merchant's pages
  create_staff             create a user for the back office
  revoke_person            revoke a user's access and API keys
  create_api_key           create an API key
  revoke_api_key           revoke an API key
  add_public_key           register a public key and require signed requests
  list_public_keys         list an API key's public keys
  revoke_public_key        revoke a public key
  allow_unsigned_requests  stop requiring signed requests

Agents and platforms:
  set_agent                set whether an agent needs a mandate
  set_agent_settings       set a merchant's hosts, legal links and MCP access
  set_platform             register or change an agent platform
  set_platform_profile     store a platform's UCP profile
  set_acp_webhook          set the URL for an ACP platform's order webhooks

Checks:
  doctor                   diagnose a running installation
  check                    check the settings and, optionally, the database
  verify_audit             check that the audit log has not been altered
  verify_evidence          verify a purchase's signed archive

Maintenance:
  migrate                  update the database schema
  backup                   back up the database while Sarvex keeps serving
  after_restore            reconcile payments after a restore or failover
  rotate_secrets           re-encrypt stored secrets with the newest key
  rotate_signing_key       publish a new signing key for a merchant

Run background work now:
  reconcile_operations     look up operations whose outcome is unknown
  reconcile_provider       reconcile a day's payments with the providers
  reconcile_store          compare a merchant's orders with its store
  sync_stores              send due orders to stores and fetch shipments
  deliver_outbox           deliver due outbox events
  deliver_webhooks         the same as webhooks
  redeliver                deliver chosen or dead-lettered events again

Delete or replace data (cannot be undone):
  restore                  restore the database from a backup
  erase_buyer              erase a buyer's personal data
  prune                    delete logs older than the retention period

Development only (never in production):
  stripe_sandbox           run the payment provider simulators
  seed_orders              generate sample orders, which cannot be deleted
  crashtest                test recovery from lost responses and killed processes

Help:
  sarvex COMMAND --help    show a command's options
  sarvex help              list all management commands, including Django's
  sarvex --version         print the version

Settings come from the environment, then from .env in the current folder."""


def main() -> None:
    installation.use_current_folder()
    match sys.argv[1:]:
        case ["help", "run" | "web" | "background" | "worker" | "beat" | "webhooks" as name]:
            _dispatch(name, ["--help"])
        case ["help", "init"]:
            _init(["--help"])
        case [] | ["-h" | "--help", *_]:
            print(HELP)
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
    if not all(map(find_spec, ("aiohttp", "aiosmtpd", "graphql", "psutil"))):
        sys.exit(f"sarvex: to use `sarvex run`, {installation.extra_hint('embedded')}")
    from sarvex.dev.run import run_stack

    run_stack(arguments, prog="sarvex run")
