"""Update and compile the translation catalogues: `python -m sarvex.dev.translations`.

It does the work of `makemessages` and `compilemessages` with Babel, so nobody needs gettext.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from io import BytesIO
from pathlib import Path

from babel.messages import Catalog
from babel.messages.extract import DEFAULT_KEYWORDS, extract
from babel.messages.mofile import write_mo
from babel.messages.pofile import read_po, write_po
from django.utils.translation.template import templatize

ROOT = Path(__file__).resolve().parents[2]
CATALOGUES = sorted(ROOT.glob("orders/locale/*/LC_MESSAGES/django.po"))
KEYWORDS = {
    **DEFAULT_KEYWORDS,
    **{f"{name}_lazy": arguments for name, arguments in DEFAULT_KEYWORDS.items()},
    "gettext_noop": None,
}
# A call in the output of `templatize`, the rest of which is not valid Python.
_CALL = re.compile(
    r"""\b(?:n?p?gettext|_)\((?:u?(?:'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*")(?:, )?)+(?:count)?\)"""
)


def _sources() -> Iterator[str]:
    for path in sorted(ROOT.glob("orders/**/*.py")):
        if "gettext" in (text := path.read_text()):
            yield text
    for path in sorted(ROOT.glob("templates/**/*.*")):
        # The admin's templates use Django's own messages.
        if not path.is_relative_to(ROOT / "templates/admin"):
            yield "\n".join(_CALL.findall(templatize(path.read_text())))


def marked_messages() -> Catalog:
    """Return every message that the source marks for translation."""
    catalogue = Catalog()
    for source in _sources():
        for _, message, _, context in extract("python", BytesIO(source.encode()), KEYWORDS):
            catalogue.add(message, context=context)
    return catalogue


def updated(path: Path, messages: Catalog) -> Catalog:
    """Read a catalogue, add the new messages and drop the unused ones."""
    catalogue = read_po(BytesIO(path.read_bytes()))
    catalogue.update(messages, no_fuzzy_matching=True, update_creation_date=False)
    return catalogue


def contents(path: Path, catalogue: Catalog) -> dict[Path, bytes]:
    """Return what the source file and the compiled file should hold."""
    source, compiled = BytesIO(), BytesIO()
    write_po(source, catalogue, width=0, sort_output=True, ignore_obsolete=True)
    write_mo(compiled, catalogue)
    return {path: source.getvalue(), path.with_suffix(".mo"): compiled.getvalue()}


def main() -> None:
    messages = marked_messages()
    for path in CATALOGUES:
        for target, content in contents(path, updated(path, messages)).items():
            target.write_bytes(content)
        sys.stdout.write(f"Updated {path.relative_to(ROOT)}\n")


if __name__ == "__main__":
    main()
