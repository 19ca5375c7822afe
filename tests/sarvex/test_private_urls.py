"""A command may reach private URLs by default only beside `make run` on the same database."""

from __future__ import annotations

import fcntl
import os
import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

READ = "from sarvex import settings; print(settings.SARVEX_WEBHOOK_ALLOW_PRIVATE)"


@pytest.mark.parametrize(("is_running", "allowed"), [(True, "True"), (False, "False")])
def test_the_default_follows_make_run(tmp_path, is_running, allowed):
    environment = os.environ | {"SARVEX_HOME": str(tmp_path)}
    del environment["SARVEX_WEBHOOK_ALLOW_PRIVATE"]
    (tmp_path / "sandbox.env").write_text(
        f"DATABASE_URL={environment['DATABASE_URL']}\nSTRIPE_API_BASE=http://sandbox.invalid\n"
    )

    with (tmp_path / "run.lock").open("w") as lock:
        if is_running:
            fcntl.flock(lock, fcntl.LOCK_EX)
        output = subprocess.check_output([sys.executable, "-c", READ], env=environment, text=True)

    assert output.strip() == allowed
