"""Old import paths resolve through the alias table."""

import ast
import subprocess
import sys
from dataclasses import dataclass, replace
from importlib import import_module
from pathlib import Path
from pkgutil import resolve_name

import pytest

from orders.aliases import ALIASES
from orders.base.alias_attributes import alias_attributes

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]


class TestAliases:
    def test_resolve_to_their_targets(self):
        paths = {
            old: new if "." in new else f"{old.partition(':')[0]}:{new}"
            for old, new in ALIASES.items()
            if "." not in old.partition(":")[2]
        }
        wrong = [old for old, new in paths.items() if resolve_name(old) is not resolve_name(new)]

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

        assert output == "orders.base.operation_types ChargeRequest Outcome orders.search.parse\n"

    @pytest.mark.extended
    def test_are_not_used_by_sarvex_itself(self):
        old_paths = {old.replace(":", ".") for old in ALIASES}
        uses = [
            f"{path.relative_to(ROOT)}:{node.lineno}"
            for package in ("audit", "idempotency", "orders", "sarvex")
            for path in (ROOT / package).rglob("*.py")
            if "migrations" not in path.parts  # released ones are never edited
            for node in ast.parse(path.read_bytes()).body
            if isinstance(node, ast.ImportFrom)
            and old_paths & {node.module, *(f"{node.module}.{name.name}" for name in node.names)}
        ]

        assert uses == []


class TestRenamedAttributes:
    def test_an_override_under_the_old_name_takes_effect(self):
        class Custom(resolve_name("orders.people.order_steps:Void")):
            button_words, is_grave = "Release", False

        action = object.__new__(Custom)
        assert (action.submit_label, action.is_destructive) == ("Release", False)
        action.button_words = "Cancel"
        assert action.submit_label == action.button_words == "Cancel"

    def test_a_mixins_check_still_runs_before_a_void(self):
        class Guard:
            def do(self, form, claim):
                raise PermissionError

        class Custom(Guard, resolve_name("orders.people.order_steps:Void")):
            pass

        with pytest.raises(PermissionError):
            object.__new__(Custom).perform(None, None)

    def test_an_old_method_can_call_super(self):
        class Base:
            def new(self):
                return ["base"]

        class Ours(Base):
            def new(self):
                return [*super().new(), "ours"]

        alias_attributes(Base, {"old": "new"})

        class Theirs(Ours):
            def old(self):
                return [*super().old(), "theirs"]

        assert Theirs().new() == Theirs().old() == ["base", "ours", "theirs"]

    def test_a_dataclass_accepts_its_old_field(self):
        @dataclass(frozen=True, slots=True)
        class Value:
            new: int

        alias_attributes(Value, {"old": "new"})

        assert Value(old=1).old == 1
        assert replace(Value(1), old=2) == Value(new=2)


def test_a_settings_module_finds_entries_by_their_released_names():
    program = """
from sarvex.settings import *
count = len(CELERY_BEAT_SCHEDULE)
CELERY_BEAT_SCHEDULE["seal the trail"]["schedule"] = 5
CELERY_BEAT_SCHEDULE["verify the trail"] = {"task": "audit.verify_trail", "schedule": 5}
CELERY_BEAT_SCHEDULE.pop("delete what is old enough", None)
MIDDLEWARE = [path for path in MIDDLEWARE if path != "sarvex.middleware.PeopleFrames"]
assert "sarvex.middleware.WebFrames" not in MIDDLEWARE
print(count - len(CELERY_BEAT_SCHEDULE))
print(MIDDLEWARE[MIDDLEWARE.index("sarvex.middleware.PeopleCsrf")])
"""
    output = subprocess.check_output([sys.executable, "-c", program], text=True)

    assert output.split() == ["1", "sarvex.middleware.WebCsrf"]
