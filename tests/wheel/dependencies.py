"""Copy the declared dependencies from the test environment, so that pip need not download them."""

from __future__ import annotations

import shutil
import tomllib
from importlib.metadata import distribution
from importlib.util import cache_from_source
from pathlib import Path

from packaging.requirements import Requirement

from sarvex.dev.servers import CHECKOUT

PROJECT = tomllib.loads((CHECKOUT / "pyproject.toml").read_text("utf-8"))["project"]


def declared(extras):
    """Return the requirements of Sarvex with these extras, which can include other extras."""
    lines = list(PROJECT["dependencies"])
    for extra in extras:
        for line in PROJECT["optional-dependencies"][extra]:
            requirement = Requirement(line)
            lines += declared(requirement.extras) if requirement.name == "sarvex" else [line]
    return lines


def copy_dependencies(site_packages, extras):
    """Copy their files and bytecode. A package that `pyproject.toml` omits stays missing."""
    for package in map(distribution, set(_required(declared(extras)))):
        # Scripts are outside site-packages, and would start the test environment's Python.
        names = {str(file) for file in package.files if file.parts[0] != ".."}
        names |= {cache_from_source(name) for name in names if name.endswith(".py")}
        for folder in {Path(name).parent for name in names}:
            (site_packages / folder).mkdir(parents=True, exist_ok=True)
        for name in names:
            if (source := package.locate_file(name)).exists():
                shutil.copy2(source, site_packages / name)


def _required(lines, extras=()):
    """Yield the name of each package that these requirements install, directly or indirectly."""
    for requirement in map(Requirement, lines):
        marker = requirement.marker
        if not marker or any(marker.evaluate({"extra": extra}) for extra in ("", *extras)):
            package = distribution(requirement.name)
            yield package.name
            yield from _required(package.requires or (), requirement.extras)
