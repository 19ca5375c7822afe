"""The Python client's guide has a pytest fixture, which must work with an installed Sarvex."""

from __future__ import annotations

import os
import sys

from sarvex.dev.servers import CHECKOUT
from tests.clients.guides import examples
from tests.dev.conftest import short_folder
from tests.wheel.installations import run


def test_runs_an_integrators_test_without_touching_their_database(installations):
    environment = {
        "PATH": f"{installations['git'].program.parent}{os.pathsep}{os.defpath}",
        "PYTHONPATH": str(CHECKOUT / "clients/python"),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "DATABASE_URL": "postgresql://integrator@127.0.0.1:1/production",
    }
    with short_folder() as folder:
        for code in examples("docs/agents/python-client.md"):
            if code.startswith("# "):
                (folder / code.split()[1]).write_text(code)

        output = run(sys.executable, "-m", "pytest", cwd=folder, env=environment, timeout=600)

    assert "1 passed" in output
