"""The command reference, from `sarvex --help` and each command's parser.

It does not use argparse's own formatting, which varies with the Python version and the terminal.
"""

from __future__ import annotations

import re
from argparse import SUPPRESS, Action, ArgumentParser
from collections.abc import Iterator

from django.core.management import BaseCommand, get_commands, load_command_class

from sarvex import processes
from sarvex.background import background_parser
from sarvex.cli import HELP
from sarvex.dev.reference.markdown import code_list, heading_link, notes, prose, table
from sarvex.dev.run import run_parser
from sarvex.management.setup.init import init_parser

# These are not management commands.
PARSERS = {
    "run": run_parser("sarvex run"),
    "init": init_parser(),
    "web": processes.web_parser(),
    "background": background_parser(),
    "worker": processes.worker_parser(),
    "beat": processes.beat_parser(),
}
ALIASES = {"webhooks": "deliver_webhooks"}
EXTENDS_DJANGO = ("check", "migrate")


def render() -> Iterator[str]:
    groups = {
        block.partition(":\n")[0]: names
        for block in HELP.split("\n\n")
        if (names := re.findall(r"(?m)^  (\w+)  ", block))
    }
    yield notes("introductions")["commands"]
    rows = [(title, ", ".join(map(heading_link, names))) for title, names in groups.items()]
    yield table(("Purpose", "Commands"), rows)
    for title, names in groups.items():
        yield f"## {title}"
        for name in names:
            yield from _command(name)


def _command(name: str) -> Iterator[str]:
    parser = _parser(ALIASES.get(name, name))
    actions = _own_actions(name, parser)
    usage = [_syntax(action) for action in actions if action.required or not action.option_strings]
    if len(usage) < len(actions) or name in EXTENDS_DJANGO:
        usage.append("[options]")
    yield f"### {name}"
    yield f"```text\n{' '.join(['sarvex', name, *usage])}\n```"
    if name not in EXTENDS_DJANGO:  # Django's wording depends on its version
        yield _help_text(parser.description or "")
    yield notes("commands").get(name, "")
    rows = [(f"`{_syntax(action)}`", _description(action)) for action in actions]
    yield table(("Argument", "Description"), rows)
    yield _help_text(parser.epilog or "")


def _parser(name: str) -> ArgumentParser:
    if name in PARSERS:
        return PARSERS[name]
    return load_command_class(get_commands()[name], name).create_parser("sarvex", name)


def _own_actions(name: str, parser: ArgumentParser) -> list[Action]:
    """Omit hidden arguments and Django's. argparse has no public list of a parser's arguments."""
    base = load_command_class("django.core", name) if name in EXTENDS_DJANGO else BaseCommand()
    inherited = {action.dest for action in base.create_parser("sarvex", name)._actions}  # noqa: SLF001
    inherited.add("skip_checks")
    return [
        action
        for action in parser._actions  # noqa: SLF001
        if action.dest not in inherited and action.help != SUPPRESS
    ]


def _syntax(action: Action) -> str:
    metavar = action.metavar or action.dest.upper()
    value = metavar if isinstance(metavar, str) else " ".join(metavar)
    forms = {"0": "", "?": f"[{value}]", "*": f"[{value} ...]", "+": f"{value} ..."}
    return f"{', '.join(action.option_strings)} {forms.get(str(action.nargs), value)}".strip()


def _description(action: Action) -> str:
    text = prose((action.help or "") % vars(action)).removesuffix(".")
    parts = [text]
    if action.choices:
        parts.append(f"one of {code_list(sorted(action.choices))}")
    if action.default and action.nargs != 0 and "default" not in text:
        parts.append(f"default: `{action.default}`")
    return "; ".join(filter(None, parts))


def _help_text(text: str) -> str:
    is_preformatted = "\n " in text
    return f"```text\n{text.strip()}\n```" if is_preformatted else prose(text)
