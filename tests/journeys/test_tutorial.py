"""Run the tutorial's curl examples in a shell against the web server.

All ```sh blocks that call curl or export variables run in one shell, in order. The ```text block
after each is its expected output. `…` matches any text within a line, and a line with only `…`
matches any number of lines.
"""

from __future__ import annotations

import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

import pytest

from orders.merchants.credentials import save_credentials
from orders.sandbox.client import SandboxControl
from sarvex.dev.servers import CHECKOUT
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop

TUTORIAL = CHECKOUT / "docs/start/tutorial.md"
BLOCKS = re.compile(
    r"^```sh\n(?P<lines>.*?)^```\n(?:```text\n(?P<prints>.*?)^```\n)?", re.MULTILINE | re.DOTALL
)
EXPORTED = re.compile(r"\b([A-Z_]+)=(\S+)")
MARK = "--- the next block ---"


@dataclass(frozen=True)
class Block:
    """A shell block and its expected output."""

    lines: str
    prints: str


def blocks() -> list[Block]:
    """Return the tutorial's curl and export blocks, in order."""
    parsed = [
        Block(match["lines"], match["prints"] or "")
        for match in BLOCKS.finditer(TUTORIAL.read_text("utf-8"))
    ]
    return [block for block in parsed if "curl" in block.lines or block.lines.startswith("export")]


def substitute_exports(block: Block, values: dict[str, str]) -> str:
    """Return the exports with this run's values in place of the tutorial's."""
    names = {match[1] for match in EXPORTED.finditer(block.lines)}
    assert names == set(values), "the tutorial exports unexpected variables"
    return EXPORTED.sub(lambda match: f"{match[1]}='{values[match[1]]}'", block.lines)


def as_pattern(expected: str) -> re.Pattern[str]:
    """Compile expected output into a regular expression."""
    pattern = ""
    for line in expected.splitlines():
        if line == "…":
            pattern += r"(?:.*\n)*?"
        else:
            pattern += ".*".join(re.escape(part) for part in line.split("…")) + r"\n"
    return re.compile(pattern)


@pytest.fixture
def outputs(acme: Shop, stripe: SandboxControl, web: str, tmp_path: Path) -> list[str]:
    """Run the tutorial's blocks in one shell, and return the output of each."""
    credentials = stripe.provider("paypal").credentials()  # the tokens belong to the demo account
    save_credentials(merchant_id=acme.id, handler="paypal", values=credentials)
    exports, *others = blocks()
    values = {
        "SARVEX": web,
        "MERCHANT": acme.id,
        "MERCHANT_KEY": acme.keys["merchant"],
        "AGENT_KEY": acme.keys["agent"],
        "SANDBOX": f"{stripe.base_url}/_sandbox/",
    }
    script = "set -eu\n" + substitute_exports(exports, values)
    for block in others:
        script += f"{block.lines}printf '\\n%s\\n' '{MARK}'\n"
    process = subprocess.run(
        ["/bin/sh", "-c", script],
        cwd=tmp_path,
        env={"PATH": "/usr/bin:/bin", "NO_PROXY": "*"},
        capture_output=True,
        text=True,
        timeout=TEST_TIMEOUT,
        check=False,
    )
    assert process.returncode == 0, process.stderr
    return process.stdout.replace("\r\n", "\n").split(f"\n{MARK}\n")[:-1]


class TestTutorial:
    def test_curl_is_installed(self) -> None:
        assert shutil.which("curl"), "the tutorial's examples need curl"

    def test_output_matches_and_each_checkout_is_charged_once(self, outputs, acme, stripe):
        curl_blocks = [block for block in blocks() if "curl" in block.lines]
        assert len(outputs) == len(curl_blocks) == 9
        for block, output in zip(curl_blocks, outputs, strict=True):
            assert block.prints, f"the tutorial has no expected output for:\n{block.lines}"
            assert as_pattern(block.prints).match(output.rstrip("\n") + "\n"), (
                f"{block.lines}\nprints\n{output}\nand not\n{block.prints}"
            )

        _, first, replay, *_ = outputs
        assert first.partition("\n\n")[2] == replay.partition("\n\n")[2]
        assert "idempotent-replayed" not in first

        orders = acme.orders()
        assert [order["amount_total"] for order in orders] == [2000, 1500, 3500]
        charges = [operation for operation in acme.operations() if operation["type"] == "charge"]
        assert [charge["status"] for charge in charges] == ["succeeded"] * 3
        assert stripe.summary(acme.account).charges == 2
