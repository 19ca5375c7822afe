"""The variables that configure Sarvex: the environment, then `.env`, with references resolved."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping

from django.core.exceptions import ImproperlyConfigured

from sarvex.config.env_file import Assignment, parse
from sarvex.installation import working_folder

_WHOLE_REFERENCE = re.compile(r"\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)\}", re.ASCII)
_INNER_REFERENCE = re.compile(
    r"\$\{(?P<braced>[A-Za-z_]\w*)\}|(?<![$\\])\$(?P<bare>[A-Z][A-Z0-9_]+)\b", re.ASCII
)
_SECRET_NAME = re.compile("KEY|PASSWORD|SECRET|TOKEN")


class Variables(Mapping[str, str]):
    """A view of `os.environ` for django-environ, whose `escape_proxy` must be on.

    django-environ treats every value that starts with `$` as a reference, and returns the default
    if there is no such variable. This view resolves references itself and escapes any other `$`.
    """

    def __init__(self) -> None:
        self.file_content = b""
        self.names_read: set[str] = set()
        self._assignments: dict[str, Assignment] = {}

    def load_file(self) -> None:
        """Copy `.env` into the environment, for libraries and child processes.

        Variables that are already set keep their values.

        Raises:
            ImproperlyConfigured: the file is malformed or cannot be read.
        """
        self.file_content = _read_file()
        self._assignments = parse(self.file_content)
        for name, assignment in self._assignments.items():
            # As bytes, because the locale may be unable to encode the value.
            os.environb.setdefault(name.encode(), assignment.value.encode())

    def assignment_of(self, name: str) -> Assignment | None:
        """Return the line of `.env` that a variable comes from, here or in a parent process."""
        assignment = self._assignments.get(name)
        if assignment and assignment.value.encode() == os.environb.get(name.encode()):
            return assignment
        return None

    def label(self, name: str) -> str:
        """Name a variable and its line for an error message."""
        assignment = self.assignment_of(name)
        return f"{name} (.env line {assignment.line})" if assignment else name

    def __getitem__(self, name: str) -> str:
        self.names_read.add(name)
        return self._resolve(name, ()).replace("$", r"\$")

    def __iter__(self) -> Iterator[str]:
        return iter(os.environ)

    def __len__(self) -> int:
        return len(os.environ)

    def _resolve(self, name: str, referrers: tuple[str, ...]) -> str:
        def follow(target: str) -> str:
            if target not in os.environ or target in (name, *referrers):
                raise ImproperlyConfigured(
                    f"{self.label(name)} refers to a variable that is not set. If its $ is part of"
                    " the value, write the value in single quotes in .env"
                )
            return self._resolve(target, (name, *referrers))

        def expand(reference: re.Match[str]) -> str:
            target = reference["braced"] or reference["bare"]
            # `$HOME/sarvex` is a reference even where HOME is unset; `$X7KQ/a` can be a password.
            is_prefix = reference.start() == 0 and not _SECRET_NAME.search(name)
            if reference["braced"] or target in os.environ or is_prefix:
                return follow(target)
            return reference[0]

        assignment = self.assignment_of(name)
        value = assignment.value if assignment else os.environ[name]
        if assignment and assignment.is_literal:
            return value
        if reference := _WHOLE_REFERENCE.fullmatch(value):
            target = reference[1] or reference[2]
            # `$x7Kq` is a password; `$MY_KEY` would be a guessable one.
            if reference[2] or target in os.environ or target.isupper():
                return follow(target)
        return _INNER_REFERENCE.sub(expand, value) if assignment else value


def _read_file() -> bytes:
    path = working_folder() / ".env"
    if not os.path.isfile(path):  # noqa: PTH113 Path.is_file raises in a forbidden folder
        return b""
    try:
        return path.read_bytes()
    except OSError as error:
        if os.environ.get("SECRET_KEY"):
            return b""  # a service manager has read the file for this user
        raise ImproperlyConfigured(f"{path} cannot be read ({error.strerror})") from None


variables = Variables()
