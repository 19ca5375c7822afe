"""Old import paths resolve through the alias table."""

import ast
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from pkgutil import resolve_name

import pytest

from orders.aliases import ALIASES

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]


class TestAliases:
    def test_resolve_to_their_targets(self):
        wrong = [old for old, new in ALIASES.items() if resolve_name(old) is not resolve_name(new)]

        assert wrong == []

    def test_do_not_rename_the_target_module(self):
        module = import_module("orders.actions.refund_order")

        assert module.__name__ == module.__spec__.name == "orders.refunds.refund_order"

    def test_do_not_hide_a_mistyped_import(self):
        with pytest.raises(ModuleNotFoundError, match=r"orders\.actions\.missing"):
            import_module("orders.actions.missing")
        with pytest.raises(AttributeError, match="has no attribute 'Missing'"):
            resolve_name("orders.handlers.base:Missing")

    def test_work_in_every_form_of_import_in_a_new_process(self):
        program = """
from idempotency.answers import Claim
import orders.verbs
import django; django.setup()
from orders.handlers.base import *
from orders.queries import readings
from orders.actions.complete_checkout import take_up_charge
from audit.models import Seal
print(orders.verbs.__name__, ChargeOrder.__name__, Outcome.__name__, readings.__name__)
"""
        output = subprocess.check_output([sys.executable, "-Werror", "-c", program], text=True)

        assert output == "orders.base.verbs ChargeRequest Outcome orders.search.parse\n"

    @pytest.mark.extended
    def test_are_not_used_by_sarvex_itself(self):
        old_paths = {old.replace(":", ".") for old in ALIASES}
        uses = [
            f"{path.relative_to(ROOT)}:{node.lineno}"
            for package in ("audit", "idempotency", "orders", "sarvex")
            for path in (ROOT / package).rglob("*.py")
            for node in ast.parse(path.read_bytes()).body
            if isinstance(node, ast.ImportFrom)
            and old_paths & {node.module, *(f"{node.module}.{name.name}" for name in node.names)}
        ]

        assert uses == []
