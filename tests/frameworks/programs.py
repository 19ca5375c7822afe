"""Install the frameworks, and run the programs of docs/agents/frameworks.md."""

import fcntl
import os
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from sarvex.dev.servers import CHECKOUT
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.wheel.installations import pip, run

PAGE = (CHECKOUT / "docs/agents/frameworks.md").read_text("utf-8")
LOCK = CHECKOUT / "requirements/frameworks.txt"
# Offline, and with keys that no vendor accepts.
OFFLINE = {
    "OPENAI_API_KEY": "dummy",
    "GEMINI_API_KEY": "dummy",
    "OPENAI_AGENTS_DISABLE_TRACING": "1",
    "LANGSMITH_TRACING": "false",
    "OTEL_SDK_DISABLED": "true",
    "FASTMCP_TELEMETRY_MODE": "off",
    "FASTMCP_CHECK_FOR_UPDATES": "off",
}


def install_frameworks():
    """Return the Python of an environment that has the lock. It is kept until the lock changes."""
    root = CHECKOUT / ".sarvex/frameworks"
    python, stamp, wanted = root / "bin/python", root / "installed", sys.version + LOCK.read_text()
    root.parent.mkdir(exist_ok=True)
    with root.with_suffix(".lock").open("w") as mutex:
        fcntl.flock(mutex, fcntl.LOCK_EX)
        if not (python.exists() and stamp.exists() and stamp.read_text() == wanted):
            run(sys.executable, "-m", "venv", "--clear", "--without-pip", root)
            options = ("--require-hashes", "--no-deps", "--only-binary=:all:", "--no-compile")
            pip("--python", python, "install", *options, "--requirement", LOCK)
            stamp.write_text(wanted)
    return python


def code_under(heading):
    section = PAGE.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    [code] = re.findall(r"^```python\n(.*?)^```", section, re.MULTILINE | re.DOTALL)
    return code


@dataclass
class Program:
    """A folder with the page's two files. `process` is its latest run."""

    python: Path
    folder: Path
    environment: dict
    process: subprocess.Popen | None = None

    @classmethod
    def saved(cls, recipe, *, python, folder, sarvex_url, sarvex_key, model_url):
        (folder / "sarvex_mcp.py").write_text(code_under("The shared module"))
        (folder / "buy.py").write_text(recipe)
        environment = OFFLINE | {
            "HOME": str(folder),
            "PYTHONPATH": os.environ["PYTHONPATH"],  # the guard that allows only loopback
            "OPENAI_BASE_URL": f"{model_url}/v1",
            "OPENAI_API_BASE": f"{model_url}/v1",
            "GOOGLE_GEMINI_BASE_URL": model_url,
            "SARVEX_URL": sarvex_url,
            "SARVEX_KEY": sarvex_key,
        }
        return cls(python, folder, environment)

    def run(self, *tokens, reference="task-1", script="buy.py"):
        prompt = f"Buy two mugs for Ada. Try these Stripe tokens in order: {', '.join(tokens)}"
        command = [self.python, script, reference, prompt]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
        with subprocess.Popen(command, cwd=self.folder, env=self.environment, **pipes) as process:
            self.process = process
            try:
                stdout, stderr = process.communicate(timeout=TEST_TIMEOUT)
            finally:
                process.kill()
        return subprocess.CompletedProcess(command, process.returncode, stdout, stderr)

    def kill(self, exchange, response):
        """A fault for the proxy."""
        self.process.kill()
