"""The README's purchase, run by a shell against the web server."""

import os
import subprocess

from sarvex.dev.servers import CHECKOUT
from tests.journeys.test_tutorial import BLOCKS, as_pattern
from tests.protocols.ucp import stock_shop


def test_repeating_the_request_returns_the_same_order(acme, web):
    stock_shop(acme, ships=False)
    blocks = BLOCKS.finditer((CHECKOUT / "README.md").read_text("utf-8"))
    [example] = [block for block in blocks if "curl" in block["lines"]]
    last_command = example["lines"].rpartition("\n\n")[2]

    link, first, retry = subprocess.check_output(
        ["/bin/sh", "-euc", f"{example['lines']}echo\n{last_command}"],
        env=os.environ | {"SARVEX": web, "AGENT_KEY": acme.keys["agent"], "NO_PROXY": "*"},
        text=True,
    ).splitlines()

    assert as_pattern(example["prints"]).fullmatch(f"{link}\n{first}\n")
    assert retry == first
    assert acme.provider().summary().charges == 1
