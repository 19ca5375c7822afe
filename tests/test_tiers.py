import subprocess
import sys

import pytest

from sarvex.dev.servers import CHECKOUT

pytestmark = pytest.mark.slow

# MARK stands for `pytest.mark`, so that this file does not look as if it had tests of every tier.
FILES = {
    "test_mixed.py": """
def test_plain(): pass

@MARK.slow
class TestCases:
    def test_rare(self): pass

    @MARK.system
    def test_proxy(self): pass

@MARK.slow
@MARK.parametrize("case", [pytest.param("usual", marks=MARK.fast), "odd"])
def test_table(case): pass
""",
    "test_feature.py": """
PYTESTMARK = [
    MARK.usefixtures("tmp_path"),
    MARK.slow,
]

@MARK.fast
def test_journey(): pass

def test_detail(): pass
""",
    "browser/__init__.py": "PYTESTMARK = MARK.system",
    "browser/phone/__init__.py": "",
    "browser/phone/test_page.py": "print('imported the browser')\ndef test_page(): pass",
}
EXPECTED = {
    "fast": {"test_plain", "test_table[usual]", "test_journey"},
    "slow": {"test_rare", "test_table[odd]", "test_detail"},
    "system": {"test_proxy", "test_page"},
}


@pytest.fixture
def run(tmp_path):
    def run(*arguments, files=FILES):
        for name, text in files.items():
            text = text.replace("PYTESTMARK", "pytestmark").replace("MARK", "pytest.mark")
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text(f"import pytest\n{text}")
        result = subprocess.run(
            [
                sys.executable,
                "-m",
                "pytest",
                "-p",
                "tests.support.runner.tiers",
                "-s",
                "-rp",
                *arguments,
            ],
            cwd=tmp_path,
            env={"PYTHONPATH": str(CHECKOUT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            capture_output=True,
            text=True,
        )
        return result.stdout + result.stderr

    return run


def passed(output):
    return {line.rpartition("::")[2] for line in output.splitlines() if line.startswith("PASSED")}


@pytest.mark.parametrize("tier", EXPECTED)
def test_the_closest_marker_decides_and_the_run_names_the_other_tiers(run, tier):
    output = run(f"--tier={tier}")

    assert passed(output) == EXPECTED[tier]
    assert ("imported the browser" in output) == (tier == "system")
    assert ("make test-slow" in output) == (tier != "slow")
    assert ("make test-system" in output) == (tier != "system")


@pytest.mark.parametrize("arguments", [(), ("--tier=fast", ".")])
def test_everything_runs_without_a_tier_or_in_a_named_path(run, arguments):
    assert passed(run(*arguments)) == set().union(*EXPECTED.values())


def test_a_marker_that_its_tier_would_overlook_is_an_error(run):
    files = {"test_hidden.py": "from pytest import mark\n@mark.slow\ndef test_hidden(): pass"}

    assert "test_hidden: write its tier's marker" in run("--tier=fast", files=files)


@pytest.mark.extended
@pytest.mark.parametrize("arguments", [(), ("install/wheel/test_wait.py",)])
def test_a_folders_timeout_applies_unless_a_test_has_its_own(run, arguments):
    files = {
        "install/__init__.py": "PYTESTMARK = [MARK.system, MARK.timeout(900)]",
        "install/wheel/__init__.py": "",
        "install/wheel/test_wait.py": """
import time

def test_long(): time.sleep(1)

@MARK.timeout(0.5)
def test_hanging(): time.sleep(60)
""",
    }

    output = run("-p", "timeout", "--timeout=0.5", *arguments, files=files)

    assert passed(output) == {"test_long"}, output


SAMPLED = """
PYTESTMARK = MARK.slow

@MARK.fast("a")
@MARK.sample("b")
@MARK.parametrize("case", "abc")
def test_it(case): pass
"""


@pytest.mark.parametrize(
    ("argument", "cases"),
    [("--tier=fast", "a"), ("-q", "ab"), ("--tier=extended", "c"), (".", "abc")],
)
def test_markers_can_name_cases(run, argument, cases):
    output = run(argument, files={"test_cases.py": SAMPLED})

    assert passed(output) == {f"test_it[{case}]" for case in cases}


def test_a_marker_that_names_no_case_is_an_error(run):
    assert "unknown case 'b'" in run(files={"test_cases.py": SAMPLED.replace("abc", "axc")})
