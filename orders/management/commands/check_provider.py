"""check_provider MERCHANT HANDLER: try a handler against the merchant's test account."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

from django.conf import settings
from django.core.management.base import CommandError, CommandParser

from audit.management.base import SarvexCommand
from orders.currencies import format_amount, is_currency
from orders.handlers.base import CredentialsRefused, Handler
from orders.handlers.registry import configured_handlers, handler_for, known_handlers, label_of
from orders.management.provider_check import report, runner
from orders.management.provider_check.run import Run
from orders.management.provider_check.steps import ProviderCheck, Status, Step
from orders.management.provider_check.suites import suite_of
from orders.management.provider_check.tokens import MissingTokens, find_tokens, sandbox_account
from orders.merchants.probe_results import Verdict, account_digest
from orders.models import Merchant, ProbeRun, ProviderCredential

DEFAULT_AMOUNT = 1000
SHOP_PAY_WARNING = (
    "Warning: Shopify uses the same credentials in test and live mode, so Sarvex relies on the"
    " stored environment. Unless Shopify Payments is in test mode, this check moves real money."
)
PROBE_OPTIONS = ("probes", "browser", "resume", "only", "report", "transcript")
RUNNING = "Running the probes, which can take a few minutes. --verbosity 2 lists each one."
ROW = "{:<10} {:<14} {:<30} {}"


class Command(SarvexCommand):
    help = (
        "Run a charge, replay, look-up, refund, authorisation and void against a merchant's test"
        " account, and print each result. Refuses live credentials and creates no orders. Exits"
        " with an error if a step fails or cannot be confirmed. With --probes, check each of"
        " Sarvex's assumptions about the provider, and report which features are safe to use."
        " Pending probes do not fail a new run, but --resume and --only exit with status 1 until"
        " their probes have a result."
    )

    def add_arguments(self, parser: CommandParser) -> None:
        parser.add_argument("merchant", help="merchant id, such as acme")
        parser.add_argument("handler", choices=known_handlers(), help="payment handler")
        parser.add_argument(
            "--token",
            action="append",
            default=[],
            help="payment token; pass one for the charge and one for the authorisation"
            " (default: the provider's test token, or tokens from the sandbox)",
        )
        parser.add_argument(
            "--amount",
            type=int,
            help=f"amount to charge, in minor units (default: {DEFAULT_AMOUNT}, or"
            " the provider's minimum if higher)",
        )
        parser.add_argument("--currency", help="ISO 4217 code (default: the merchant's)")
        parser.add_argument(
            "--wait",
            type=int,
            default=30,
            metavar="SECONDS",
            help="how long to wait for each pending outcome (default: 30)",
        )
        probes = parser.add_argument_group("probes", "Each of these options implies --probes.")
        probes.add_argument(
            "--probes",
            action="store_true",
            help="run the probes, and store the result for the Setup page",
        )
        probes.add_argument(
            "--browser", action="store_true", help="print a link for the probes that need a person"
        )
        probes.add_argument(
            "--resume", action="store_true", help="continue the last run's pending probes"
        )
        probes.add_argument(
            "--only",
            action="append",
            default=[],
            metavar="PROBE",
            help="run only this probe; repeatable",
        )
        probes.add_argument(
            "--transcript",
            type=Path,
            metavar="FILE",
            help="file for the redacted transcript (default: check-MERCHANT-HANDLER.json)",
        )
        probes.add_argument(
            "--report",
            type=Path,
            metavar="FILE",
            help="Adyen's Settlement details report, if the account announces none",
        )

    def handle(self, *args: Any, **options: Any) -> None:
        merchant = Merchant.objects.filter(id=options["merchant"]).first()
        if merchant is None:
            raise CommandError(f"merchant {options['merchant']} does not exist")
        handler = _test_handler(merchant, options["handler"])
        _validate_probe_options(handler, options)
        if options["resume"]:
            resumed = _resumable(merchant, handler)
            options |= {"amount": resumed.amount, "currency": resumed.currency}
        currency = (options["currency"] or merchant.currency).lower()
        amount = _amount(handler, options["amount"], currency)
        money = format_amount(amount, currency)
        self.stdout.write(f"Checking {label_of(handler.name)} for {merchant.id} with {money}.")
        if handler.name == "shop_pay":
            self.stderr.write(SHOP_PAY_WARNING)
        self._check_key(handler)
        if any(options[name] for name in PROBE_OPTIONS):
            run = self._open_run(
                merchant, handler, options | {"amount": amount, "currency": currency}
            )
            self._probe(run, options)
            return
        self.stderr.write("This is the short check. Before you go live, run it with --probes.")
        sandbox = sandbox_account(merchant, handler.name)
        try:
            tokens = find_tokens(
                handler, options["token"], sandbox=sandbox, amount=amount, currency=currency
            )
        except MissingTokens as error:
            raise CommandError(str(error)) from error
        check = ProviderCheck(
            handler=handler,
            merchant_id=merchant.id,
            amount=amount,
            currency=currency,
            timeout=timedelta(seconds=max(options["wait"], 0)),
            progress=self.stderr.write,
            sandbox=sandbox,
            capture_mode=ProviderCredential.of(merchant, handler.name).value("capture_mode"),
        )
        self._report(check.run(*tokens), merchant, handler)

    def _open_run(self, merchant: Merchant, handler: Handler, options: dict[str, Any]) -> Run:
        run_of = partial(
            Run,
            handler=handler,
            suite=suite_of(handler.name),
            timeout=timedelta(seconds=max(options["wait"], 0)),
            progress=self.stderr.write,
            tokens=list(options["token"]),
            sandbox=sandbox_account(merchant, handler.name),
            report=_read_report(options["report"]),
            is_interactive=options["browser"],
        )
        if options["resume"]:
            return run_of(row=_resumable(merchant, handler))
        if previous := merchant.probe_runs.filter(handler=handler.name).first():
            self._clean_up(run_of(row=previous))  # its command may have been killed
        amount, currency = options["amount"], options["currency"]
        return run_of(row=runner.start(merchant, handler, amount=amount, currency=currency))

    def _probe(self, run: Run, options: dict[str, Any]) -> None:
        is_detailed = options["verbosity"] > 1 or bool(options["only"])
        self.stdout.write(report.HEADING if is_detailed else RUNNING)
        results = []
        # Probes provoke errors on purpose, which handlers log as information.
        logging.disable(logging.NOTSET if is_detailed else logging.INFO)
        try:
            for result in runner.run_probes(run, options["only"]):
                if is_detailed:
                    self.stdout.write("\n".join(report.result_lines(result)))
                results.append(result)
        finally:
            logging.disable(logging.NOTSET)
            errors = runner.reverse_real_payments(run)
            if not self._clean_up(run):
                errors.append("A saved method may remain. --resume tries to remove it again.")
        if not is_detailed:
            self._write(report.unconfirmed_lines(results))
        self._write(report.summary_lines(run.row, is_detailed=is_detailed))
        errors += self._write_transcript(run.row, options["transcript"])
        errors += report.problems(list(filter(report.is_failure, results)))
        self._write(report.verdict_lines(run.row, has_failed=bool(errors)))
        if errors:
            raise CommandError("\n".join(errors))
        # A new run is expected to leave probes for the later stages, but not to prove nothing.
        has_evidence = any(result.verdict == Verdict.AGREES for result in results)
        must_finish = options["resume"] or options["only"] or not has_evidence
        if must_finish and (missing := report.problems(results)):
            raise report.Incomplete(" ".join(missing))

    def _write(self, lines: Iterable[str]) -> None:
        for line in lines:
            self.stdout.write(line)

    def _write_transcript(self, row: ProbeRun, path: Path | None) -> list[str]:
        """Return the errors."""
        path = path or Path(f"check-{row.merchant_id}-{row.handler}.json")
        try:
            path.write_bytes(report.transcript(row))
        except OSError as error:
            return [f"Cannot write {path}: {error.strerror}. Use --resume --transcript FILE."]
        self.stdout.write(f"\nEvery probe's result, with a redacted transcript: {path}")
        return []

    def _clean_up(self, run: Run) -> bool:
        customers = runner.clean_up(run)
        for customer in customers:
            self.stderr.write(f"Warning: test customer {customer} may still have a saved method.")
        return not customers

    def _check_key(self, handler: Handler) -> None:
        try:
            key_check = handler.check_key()
        except CredentialsRefused as error:
            raise CommandError(
                f"{label_of(handler.name)} rejected the credentials. Run set_provider again."
            ) from error
        for problem in key_check.problems:
            self.stderr.write(f"Warning: {problem}")

    def _report(self, results: Iterable[Step], merchant: Merchant, handler: Handler) -> None:
        self.stdout.write(ROW.format("step", "result", "reference", "detail"))
        steps = []
        for step in results:
            row = ROW.format(step.name, step.status, step.reference or "-", step.detail)
            self.stdout.write(row.rstrip())
            steps.append(step)
        problems = []
        if failed := [step.name for step in steps if step.status is Status.FAILED]:
            problems.append(f"Failed: {', '.join(failed)}.")
        if unconfirmed := [step.name for step in steps if step.status is Status.UNCONFIRMED]:
            problems.append(
                f"Not confirmed: {', '.join(unconfirmed)}. If {label_of(handler.name)} reports"
                f" outcomes by webhook, make sure that it can reach /handlers/{handler.name}/"
                f"{merchant.id}/events on this installation, or raise --wait."
            )
        if problems:
            raise (CommandError if failed else report.Incomplete)(" ".join(problems))


def _validate_probe_options(handler: Handler, options: dict[str, Any]) -> None:
    names = [probe.name for probe in suite_of(handler.name).probes]
    if unknown := [name for name in options["only"] if name not in names]:
        raise CommandError(f"--only {unknown[0]}: choose from {', '.join(names)}")
    if options["browser"] and not settings.SARVEX_URL:
        raise CommandError("--browser needs SARVEX_URL, the URL of this running installation")


def _read_report(path: Path | None) -> bytes | None:
    try:
        return path.read_bytes() if path else None
    except OSError as error:
        raise CommandError(f"--report {path}: {error.strerror}") from error


def _resumable(merchant: Merchant, handler: Handler) -> ProbeRun:
    row = merchant.probe_runs.filter(handler=handler.name, account=account_digest(handler)).first()
    if row is None:
        raise CommandError("There is no run with these credentials. Start one with --probes.")
    return row


def _test_handler(merchant: Merchant, name: str) -> Handler:
    """Return the handler if it uses a test account. Sends no request."""
    handler = handler_for(name, merchant)
    if handler.credential_schema and name not in configured_handlers(merchant.id):
        raise CommandError(
            f"merchant {merchant.id} has no {label_of(name)} credentials. Run set_provider first."
        )
    if handler.uses_live_account():
        raise CommandError(
            f"The {label_of(name)} credentials of {merchant.id} may move real money, so nothing was"
            " sent. Use a merchant with test credentials."
        )
    return handler


def _amount(handler: Handler, amount: int | None, currency: str) -> int:
    if not is_currency(currency):
        raise CommandError(f"--currency {currency}: use an ISO 4217 code, such as usd")
    if amount is None:
        amount = max(DEFAULT_AMOUNT, handler.amounts.minimums.get(currency, 0))
    if amount <= 0:
        raise CommandError("--amount must be positive")
    if reason := handler.amounts.limit_error(amount, currency, charge=True):
        raise CommandError(reason)
    return amount
