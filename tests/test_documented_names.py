"""Every Python name in the user docs can be imported."""

import re
from pkgutil import iter_modules, resolve_name

import pytest

import orders.handlers
from sarvex.dev.servers import CHECKOUT
from tests.upgrades.python_names import CONTRIBUTOR_FOLDERS, INTERFACE_PAGES, PACKAGES, code_in

pytestmark = pytest.mark.slow

DOCS = CHECKOUT / "docs"
OURS = rf"(?:{'|'.join(PACKAGES)})"
# With one dot, it may be a task, a check or a client's method.
DOTTED = re.compile(rf"(?<![\w./]){OURS}(?:\.\w+){{2,}}\b(?<!\.log)(?<!\.com)")
IMPORT = re.compile(rf"from ({OURS}\.[\w.]+) import (\([^)]*|[\w, ]*)")
TABLE_ROW = re.compile(rf"(?m)^\| `({OURS}\.[\w.]+)` \| (`.*)")
TYPE = re.compile(r"`([A-Z][a-z]\w*)[`.]")  # `make lint` checks its members


def dotted_names(page):
    code = code_in(page)
    yield from DOTTED.findall(code)
    for module, names in IMPORT.findall(code):
        yield from (f"{module}.{name}" for name in re.findall(r"\w+", names))
    for module, cell in TABLE_ROW.findall(page.read_text("utf-8")):
        yield from (f"{module}.{name}" for name in re.findall(r"`(\w+)`", cell))


def resolves(name):
    try:
        resolve_name(name)
    except ImportError, AttributeError:
        return False
    return True


def test_every_name_resolves():
    pages = [page for page in DOCS.rglob("*.md") if not CONTRIBUTOR_FOLDERS & set(page.parts)]
    names = {name for page in pages for name in dotted_names(page)}
    # The interface pages also show types without their modules.
    modules = {"builtins", "tests.support.providers.variants", *names}
    modules |= {name.rpartition(".")[0] for name in names}
    modules |= {
        module.name for module in iter_modules(orders.handlers.__path__, "orders.handlers.")
    }
    types = {name for page in INTERFACE_PAGES for name in TYPE.findall((DOCS / page).read_text())}

    missing = [name for name in names if not resolves(name)]
    missing += [name for name in types if not any(resolves(f"{each}.{name}") for each in modules)]

    assert {"orders.stores.quotes.Quote", "idempotency.responses.Claim"} <= names
    assert {"Basket", "StoredOrder", "ChargeRequest"} <= types
    assert missing == []
