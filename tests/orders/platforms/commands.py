"""Run a management command as an operator would."""

from io import BytesIO, StringIO
from unittest.mock import patch

from django.core.management import call_command

from orders.api.protocols import caches


def run(*arguments, stdin=b""):
    """Run the command, clear this process's caches, and return the output."""
    output = StringIO()
    with patch("sys.stdin", BytesIO(stdin)):
        call_command(*arguments, stdout=output, stderr=output)
    caches.clear_all()
    return output.getvalue()


def audited(shop, mutation_type):
    return [entry["handler_response"] for entry in shop.mutations(mutation_type=mutation_type)]
