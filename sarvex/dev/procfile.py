"""Parse a Procfile of `name: command` lines. `$NAME` is expanded without a shell."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Mapping
from pathlib import Path
from string import Template

from sarvex.dev.errors import DevError
from sarvex.installation import RESOURCES

PRODUCTION = RESOURCES / "Procfile"
DEVELOPMENT = Path(__file__).with_name("Procfile")
_LINE = re.compile(r"(?P<name>[a-z][a-z0-9_-]*):\s*(?P<command>\S.*)")


def development_commands(environment: Mapping[str, str]) -> dict[str, list[str]]:
    """Return the lines of both Procfiles. Development entries override production ones."""
    return commands_of(PRODUCTION, environment) | commands_of(DEVELOPMENT, environment)


def commands_of(path: Path, environment: Mapping[str, str]) -> dict[str, list[str]]:
    """Return each process's argument list. `python` means the running interpreter.

    Raises:
        Refused: the file is missing, a line is not understood, or it names an unset variable.
    """
    try:
        lines = path.read_text("utf-8").splitlines()
    except OSError as error:
        raise DevError(f"{path}: {error.strerror}") from None
    commands = {}
    for number, line in enumerate(lines, 1):
        if not line.strip() or line.lstrip().startswith("#"):
            continue
        match = _LINE.fullmatch(line.strip())
        if match is None:
            raise DevError(f"{path}, line {number}: not of the form `name: command`")
        try:
            words = [
                Template(word).substitute(environment) for word in shlex.split(match["command"])
            ]
        except KeyError as error:
            raise DevError(f"{path}, line {number}: {error.args[0]} is not set") from None
        except ValueError as error:
            raise DevError(f"{path}, line {number}: {error}") from None
        if words[0] == "python":
            words[0] = sys.executable
        commands[match["name"]] = words
    return commands
