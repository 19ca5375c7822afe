import argparse
import subprocess
import sys

import pytest
import yaml

from sarvex.dev.servers import CHECKOUT
from tests.support.runner.shards import parse_shard
from tests.support.runner.tiers import TARGETS

pytestmark = pytest.mark.slow


def test_each_file_is_in_exactly_one_shard(tmp_path):
    names = [f"package/test_{number}.py" for number in range(8)]
    (tmp_path / "package").mkdir()
    (tmp_path / "package/__init__.py").touch()
    for name in names:
        (tmp_path / name).write_text("def test_it(): pass")

    output = "".join(
        subprocess.check_output(
            [
                sys.executable,
                "-m",
                "pytest",
                "-p",
                "tests.support.runner.shards",
                "--co",
                "-q",
                option,
            ],
            cwd=tmp_path,
            env={"PYTHONPATH": str(CHECKOUT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            text=True,
        )
        for option in ("--shard=1/2", "--shard=2/2")
    )

    assert [output.count(f"{name}::") for name in names] == [1] * len(names)


@pytest.mark.parametrize("text", ["0/2", "3/2", "1/0"])
def test_rejects_a_shard_that_does_not_exist(text):
    with pytest.raises(argparse.ArgumentTypeError):
        parse_shard(text)


@pytest.mark.parametrize("command", TARGETS.values())
def test_the_workflow_runs_every_shard_of_the_tier(command):
    workflow = yaml.safe_load((CHECKOUT / ".github/workflows/ci.yml").read_text("utf-8"))
    jobs = workflow["jobs"]["check"]["strategy"]["matrix"]["include"]

    shards = [job["shard"] for job in jobs if f"make {job['target']}" == command]

    assert shards
    assert shards == [f"{number + 1}/{len(shards)}" for number in range(len(shards))]
