"""One version of Sarvex, running in a process of its own."""

from __future__ import annotations

import os
import subprocess
import sys
from contextlib import contextmanager
from multiprocessing import Pipe
from pathlib import Path

from requests.structures import CaseInsensitiveDict

from tests.support.deployment.processes import api_bases
from tests.support.shops.shop import Reply
from tests.upgrades.releases import PACKAGES
from tests.upgrades.stored_data import set_clock

DRIVER = Path(__file__).with_name("driver.py")


class Installation:
    """Runs the code in `tree`. Modules in `home` are importable, like a user's own."""

    def __init__(self, tree, *, home, environment):
        self.tree, self.home, self.environment = tree, home, environment
        self.log = home / "driver.log"
        import_path = [str(tree), str(tree / PACKAGES), str(home), os.environ.get("PYTHONPATH")]
        self.env = {
            **os.environ,
            "DJANGO_SETTINGS_MODULE": "sarvex.settings",
            "PYTHONPATH": os.pathsep.join(filter(None, import_path)),
            "SARVEX_HOME": str(home),
            **api_bases(environment.stripe.base_url),
        }

    def __enter__(self):
        self.pipe, other_end = Pipe()
        with other_end, self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [sys.executable, DRIVER, str(other_end.fileno())],
                cwd=self.tree, env=self.env, pass_fds=[other_end.fileno()], stdout=log, stderr=log,
            )  # fmt: skip
        return self

    def __exit__(self, *error):
        self.process.kill()
        self.process.wait()
        self.pipe.close()

    def migrate(self, database, *arguments, environment=None, quick=True):
        with self.using(database, environment):
            return self.call("migrate", *arguments, quick=quick)

    @contextmanager
    def using(self, database, environment=None):
        """Work in a database. Afterwards it has no connections, so it can be copied."""
        environment = environment or self.environment
        if environment.offset:
            set_clock(database, environment.offset)
        self.call("set_clock", environment.offset)
        self.call("configure", **api_bases(environment.stripe.base_url))
        self.call("use_database", database)
        try:
            yield self
        finally:
            self.call("use_database", "none")

    @contextmanager
    def configured(self, **settings):
        before = self.call("configure", **settings)
        try:
            yield
        finally:
            self.call("configure", **before)

    def call(self, name, *arguments, **options):
        """Call a function of `driver.py`."""
        try:
            self.pipe.send((name, arguments, options))
            result, error = self.pipe.recv()
        except EOFError, ConnectionError:
            result, error = None, self.log.read_text()[-4000:] or "the process ended"
        assert not error, f"{name}{arguments} in {self.tree}:\n{error}"
        return result

    def request(self, method, path, **options):
        status, headers, content = self.call("request", method, path, **options)
        return Reply(status, CaseInsensitiveDict(headers), content)

    def command(self, *arguments, stdin=""):
        succeeded, output = self.call("command", *arguments, stdin=stdin)
        assert succeeded, output
        return output
