"""The documentation linter, run on a small checkout."""

import pytest

from sarvex.dev.doclint.checks import problems

BASE = '''
"""This module used to define Sighting."""
from orders.locks import lock_order

MAX_LENGTH = env("SARVEX_HOME")  # FollowUp
MESSAGE = "Notice the key_spent code"

class ChargeRequest:
    amount: int

class Handler:
    def charge(self, request): ...

class StripeHandler(Handler): ...

@shared_task(name="orders.nightly")
def run_nightly(): ...
'''
FILES = {
    "INDEX.md": "[API](docs/api.md) [Keys](docs/decisions/0011-keys.md)",
    "Makefile": "test:\n",
    "docs/api.md": "# API\n## The `Handler` class\n```sh\n# comment\n```\n![Home](images/home.png)",
    "docs/images/home.png": "",
    "docs/decisions/0011-keys.md": "# Keys",
    "orders/__init__.py": 'MOVED = {"orders.actions.prune": "orders.prune"}',
    "orders/actions/__pycache__/prune.pyc": "",
    "orders/handlers/__init__.py": "from orders.handlers.base import Handler",
    "orders/handlers/base.py": BASE,
    "orders/steps.py": 'title = "Look up"',
    "templates/order.html": "<a>{% if paid %}Send receipt{% endif %}</a>{# Mail it #}",
    "tests/support/shops/shop.py": "class Shop:\n    def buy(self): ...",
    "tests/test_old.py": 'REMOVED = ["PaymentSeen", "docs/gone.md"]',
}


@pytest.fixture
def lint(tmp_path):
    def run(path, text):
        for name, content in {**FILES, path: text}.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(content)
        return problems(tmp_path)

    return run


@pytest.mark.parametrize(
    ("template", "valid", "invalid"),
    [
        ("[API]({})", "docs/api.md", "docs/gone.md"),
        ("[API]({})", "https://example.com/gone.md", "../"),
        ("[API](docs/api.md#{})", "the-handler-class", "comment"),
        ("# Top\n[Top](#{})", "top", "bottom"),
        ("![Home](docs/images/{})", "home.png", "gone.png"),
        ("See decision {}.", "0011", "0050"),
        ("`{}`", "orders/handlers/base.py", "orders/base.py"),
        ("`{}`", "orders/handlers/", "orders/actions/"),
        ("`{}`", "handlers/*.py", "gone.py"),
        ("```sh\npytest {}\n```", "tests/test_old.py", "tests/gone"),
        ("`{}`", "orders.nightly", "orders.actions.prune"),
        ("`orders.handlers.{}`", "Handler", "ChargeRequest"),
        ("`orders.handlers.base.{}`", "Handler.charge", "lock_order"),
        ("```python\nfrom orders.handlers.base import (\n {},\n)\n```", "Handler as H", "Notice"),
        ("`charge({})`", "ChargeRequest", "ChargeOrder"),
        ("| Type |\n| --- |\n| `{}` |", "Handler", "FollowUp"),
        ("`{}`", "Handler", "Sighting"),
        ("`{}`", "Handler", "PaymentSeen"),
        ("`{}`", "None", "Notice"),
        ("`StripeHandler.{}`", "charge", "amount"),
        ("`{}()`", "charge", "adopt"),
        ("`{}`", "key_spent", "adopt_payment"),
        ("`{}`", "pg_stat_activity", "pg_stat_nothing"),
        ("`{}`", "audit_link", "audit_links"),
        ("`Shop.{}`", "buy", "charge"),
        ("`MAX_{}`", "LENGTH", "WIDTH"),
        ("`SARVEX_{}=1`", "HOME", "ROOT"),
        ("`make {}`", "test", "test-all"),
        ("```sh\nJOBS=1 make {}\n```", "test", "tes"),
        ("`sarvex {}`", "web --port 1", "serve"),
        ("`python manage.py {}`", "prune", "vacuum"),
        ("`verify_audit {} 3`", "--late-through", "--late"),
        ("```sh\nsarvex redeliver \\\n {}\n```", "--all", "--once"),
        ("`{}`", "--help", "--hepl"),
        ("Click **{}**.", "Send\nreceipt", "Mail it"),
        ("**Read this.** Open **Operations > {}**.", "Look up", "Look it up"),
        ("- **Old orders** have **{}**.", "Send receipt", "Send"),
    ],
)
def test_reports_only_the_broken_reference(lint, template, valid, invalid):
    assert lint("README.md", template.format(valid)) == []

    [problem] = lint("README.md", template.format(invalid))
    assert invalid in problem


@pytest.mark.parametrize(
    ("path", "template", "valid", "invalid"),
    [
        ("orders/locks.py", "# See docs/{}.", "api.md", "operations.md"),
        ("orders/locks.py", "# Decision {}", "0011", "0050"),
        ("docs/alerts.yml", "url: docs/api.md#{}", "api", "gone"),
        ("templates/base.html", "{{% url 'admin:document' '{}' %}}", "api.md", "gone.md"),
    ],
)
def test_reports_references_from_source(lint, path, template, valid, invalid):
    assert lint(path, template.format(valid)) == []

    [problem] = lint(path, template.format(invalid))
    assert invalid in problem


def test_reports_an_image_that_is_only_linked(lint):
    assert lint("docs/api.md", "[Home](images/home.png)") == [
        "docs/images/home.png: no page embeds this image"
    ]


def test_reports_a_page_that_no_other_links_to(lint):
    assert lint("docs/new.md", "# New\n[Top](#new)") == ["docs/new.md: no page links to this page"]


def test_reports_the_line(lint):
    assert lint("CHANGELOG.md", "# Changes\n\nSet\n`SARVEX_GONE`.") == [
        "CHANGELOG.md:4: no such name: SARVEX_GONE"
    ]
