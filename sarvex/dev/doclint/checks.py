"""Find references to missing things, from the documentation to the code and back."""

from __future__ import annotations

import builtins
import re
import subprocess
import sys
from collections.abc import Iterator
from fnmatch import fnmatchcase
from functools import cache
from itertools import pairwise
from pathlib import Path
from urllib.parse import unquote, urlsplit

from django.apps import apps
from django.core.management import get_commands, load_command_class
from markdown_it.token import Token

from orders.admin.documents import MARKDOWN, anchor_of
from sarvex.dev.doclint.index import FOLDERS, PACKAGES, WORD, Index

EXTERNAL = set(Path(__file__).with_name("external.txt").read_text("utf-8").splitlines())

START = r"(?<![\w./@:-])"
FULL_PATH = re.compile(rf"{START}(?:{'|'.join(map(re.escape, FOLDERS))})/[\w./*-]*")
SHORT_PATH = re.compile(r"\w[\w/*-]*(?:/|\.(?:py|md|sh|toml|txt|yml|json|html|css|js))")
DOTTED = re.compile(rf"{START}(?:{'|'.join(PACKAGES)})(?:\.\w+)+")
IMPORT = re.compile(r"from ([\w.]+) import (\([^)]*|.*)")
NAME = re.compile(r"@?([A-Za-z][\w.]*)(?:\((.*)\)|=\S*)?")
LINE_START = r"(?m)(?:^|&& )(?:[A-Z_]+=\S+ )*"
MAKE = re.compile(rf"{LINE_START}make ([a-z][\w-]*)")
COMMAND = re.compile(rf"{LINE_START}(sarvex |.*manage\.py )?([a-z][\w-]*)([^#&\n]*)")
OPTION = re.compile(r"--[a-z][\w-]*")
DOCUMENT = re.compile(r"(?:docs/|admin:document' ')([\w/-]+\.(?:md|yml|json)(?:#[\w-]+)?)")
DECISION = re.compile(r"(?i)decisions?[ /](0\d{3})\b")
CODE_BLOCK = re.compile(r"(?s)```.*?```")
# Bold text of up to four words is a UI label, unless it is a sentence or opens a list item.
BOLD = re.compile(r"(?m)(^ *- )?\*\*(\S[^*]*)\*\*")
LABEL = re.compile(r"[A-Z][^ .:]*(?: [^ .:]+){0,3}")


def problems(root: Path) -> list[str]:
    """Return a `path:line: message` for each broken reference in the checkout."""
    index = Index(root)
    labels = _ui_labels(index)
    images = set((root / "docs" / "images").glob("*"))
    unlinked = set((root / "docs").rglob("*.md"))
    found = []
    for path in index.files:
        errors: list[tuple[int, str]] = []
        if path.suffix == ".md":
            tokens = list(_tokens(path))
            errors += _check_page(path, tokens, index)
            errors += _check_labels(path, labels)
            sources = {str(token.attrGet("src")) for _, token in tokens}
            images -= {(path.parent / source).resolve() for source in sources}
            links = {urlsplit(str(token.attrGet("href"))).path for _, token in tokens}
            unlinked -= {(path.parent / link).resolve() for link in links}
        elif path.suffix in {"", ".py", ".html", ".yml", ".sh", ".toml", ".example"}:
            errors += _check_source(path, index)
        found += [f"{path.relative_to(root)}:{line}: {message}" for line, message in errors]
    found += [f"{image.relative_to(root)}: no page embeds this image" for image in sorted(images)]
    found += [f"{page.relative_to(root)}: no page links to this page" for page in sorted(unlinked)]
    return list(dict.fromkeys(found))


@cache
def anchors(page: Path) -> set[str]:
    tokens = MARKDOWN.parse(page.read_text("utf-8"))
    return {anchor_of(text.content) for tag, text in pairwise(tokens) if tag.type == "heading_open"}


def _tokens(page: Path) -> Iterator[tuple[int, Token]]:
    for block in MARKDOWN.parse(page.read_text("utf-8")):
        line = block.map[0] + 1 if block.map else 0
        for token in block.children or [block]:
            line += token.type == "softbreak"
            yield line, token


def _check_page(
    page: Path, tokens: list[tuple[int, Token]], index: Index
) -> Iterator[tuple[int, str]]:
    # The prose can refer to names that the page's own examples introduce.
    examples = " ".join(token.content for _, token in tokens if token.type == "fence")
    tables = (model._meta.db_table for model in apps.get_models())
    known = {*index.names, *tables, *WORD.findall(examples), *dir(builtins)}
    for line, token in tokens:
        missing = list(_decisions(token.content, index))
        if link := token.attrGet("href") or token.attrGet("src"):
            missing += _links(str(link), page, index)
        if token.type in {"code_inline", "fence"}:
            missing += _locations(token.content, index)
        if token.type == "code_inline" or token.info in {"sh", "bash"}:
            missing += _commands(token.content.replace("\\\n", ""), index)
        if token.type == "code_inline":
            missing += _names(token.content, known, index)
        for kind, name in missing:
            if not _is_external(name):
                yield line, f"no such {kind}: {name}"


def _ui_labels(index: Index) -> set[str]:
    # The back office names its lists after their models.
    lists = (str(model._meta.verbose_name_plural) for model in apps.get_models())
    return {label[:1].upper() + label[1:] for label in (*index.labels, *lists)}


def _check_labels(page: Path, known: set[str]) -> Iterator[tuple[int, str]]:
    text = CODE_BLOCK.sub(lambda block: "\n" * block[0].count("\n"), page.read_text("utf-8"))
    for match in BOLD.finditer(text):
        bullet, menu_path = match[1], " ".join(match[2].split())
        if bullet or _is_external(menu_path):
            continue
        for label in menu_path.split(" > "):
            if LABEL.fullmatch(label) and label not in known:
                yield text.count("\n", 0, match.start()) + 1, f"no such UI label: {label}"


def _is_external(name: str) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in EXTERNAL)


def _check_source(path: Path, index: Index) -> Iterator[tuple[int, str]]:
    if path.is_relative_to(index.root / "tests"):
        return  # tests request removed pages on purpose
    for line, text in enumerate(path.read_text("utf-8", "replace").splitlines(), start=1):
        missing = list(_decisions(text, index))
        for link in DOCUMENT.findall(re.sub(r"https?://\S+", "", text)):
            missing += _links(f"docs/{link}", index.root / "README.md", index)
        yield from ((line, f"no such {kind}: {name}") for kind, name in missing)


def _decisions(text: str, index: Index) -> Iterator[tuple[str, str]]:
    for number in DECISION.findall(text):
        if not index.has_path(f"docs/decisions/{number}-*"):
            yield "decision", number


def _links(link: str, page: Path, index: Index) -> Iterator[tuple[str, str]]:
    url = urlsplit(link)
    if url.scheme:
        return
    target = (page.parent / unquote(url.path)).resolve() if url.path else page
    if not target.exists() or not target.is_relative_to(index.root):
        yield "link target", link
    elif url.fragment and target.suffix == ".md" and unquote(url.fragment) not in anchors(target):
        yield "heading", link


def _locations(code: str, index: Index) -> Iterator[tuple[str, str]]:
    if SHORT_PATH.fullmatch(code):
        if not index.has_path(code):
            yield "path", code
        return
    yield from (("path", path) for path in FULL_PATH.findall(code) if not index.has_path(path))
    for module, names in IMPORT.findall(code):
        imported = WORD.findall(re.sub(r" as \w+|#.*", "", names))
        code += "".join(f" {module}.{name}" for name in imported)
    yield from (("name", name) for name in DOTTED.findall(code) if not index.has_dotted_name(name))


def _names(code: str, known: set[str], index: Index) -> Iterator[tuple[str, str]]:
    match = NAME.fullmatch(code)
    if not match or DOTTED.match(code) or SHORT_PATH.fullmatch(code) or index.has_path(code):
        return
    name, arguments = match.groups()
    owner, *members = name.split(".")
    if members and owner[0].isupper() and not index.has_member(owner, members[0]):
        yield "name", name
    for word in (owner, *members, *re.findall(r"\b[A-Z]\w+", arguments or "")):
        # A plain lower-case word is usually a value, and a trailing underscore marks a prefix.
        is_symbol = "_" in word or word[:1].isupper() or arguments is not None
        if is_symbol and len(word) > 1 and not word.endswith("_") and word not in known:
            yield "name", word


def _commands(code: str, index: Index) -> Iterator[tuple[str, str]]:
    for target in MAKE.findall(code):
        if not re.search(rf"(?m)^{target}:", (index.root / "Makefile").read_text("utf-8")):
            yield "make target", target
    for program, name, arguments in COMMAND.findall(code):
        if name in get_commands():
            for option in sorted(set(OPTION.findall(arguments)) - _options(name)):
                yield "option", f"{name} {option}"
        elif program and not re.search(rf"(?m)^  (sarvex )?{name}  ", _usage()):
            yield "command", name
    if (match := OPTION.match(code)) and not _is_option(match[0], index):
        yield "option", match[0]


def _is_option(option: str, index: Index) -> bool:
    # Some commands build their options' names, so the source has no literal.
    commands = (name for name, app in get_commands().items() if app in PACKAGES)
    return option in index.names or any(option in _options(name) for name in commands)


@cache
def _usage() -> str:
    """Return `sarvex --help`, which lists the commands that start processes."""
    return subprocess.check_output([sys.executable, "-m", "sarvex", "--help"], text=True)


@cache
def _options(command: str) -> set[str]:
    parser = load_command_class(get_commands()[command], command).create_parser("sarvex", command)
    return set(OPTION.findall(parser.format_help()))
