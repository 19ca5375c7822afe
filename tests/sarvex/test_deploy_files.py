"""The units and proxy configurations in docs/deploy/. tests/wheel runs them."""

from __future__ import annotations

import re
from io import StringIO

import pytest
from django.conf import settings
from django.core.management import CommandError, call_command

from sarvex.processes import WEB_SHUTDOWN_TIMEOUT

SHIPPED = settings.DOCS_DIR / "deploy"
UNITS = ["sarvex-background.service", "sarvex-web.service", "sarvex-web@.service"]


def deploy_files(folder):
    output = StringIO()
    call_command("deploy_files", str(folder), stdout=output)
    return output.getvalue().split()


class TestTheCommand:
    @pytest.fixture(autouse=True)
    def installation(self, settings):
        settings.SARVEX_URL, settings.PORT = "https://shop.example.org/", 8123

    def test_fills_in_the_host_and_port(self, tmp_path):
        folder = tmp_path / "new"

        names = ["Caddyfile", "nginx.conf", *UNITS]
        assert deploy_files(folder) == [str(folder / name) for name in names]
        for name in names[:2]:
            text = (folder / name).read_text()
            assert set(re.findall(r"\w+\.example\.\w+", text)) == {"shop.example.org"}
            assert set(re.findall(r"127\.0\.0\.1:(\d+)", text)) == {"8123"}

    def test_keeps_the_urls_port(self, tmp_path, settings):
        settings.SARVEX_URL = "https://shop.example.org:8443"

        deploy_files(tmp_path)

        nginx = (tmp_path / "nginx.conf").read_text()
        assert re.findall(r"(\d+) ssl;", nginx) == ["8443", "8443"]
        assert "https://$host:8443$request_uri" in nginx
        assert "shop.example.org:" not in nginx
        assert "\nshop.example.org:8443 {" in (tmp_path / "Caddyfile").read_text()

    @pytest.mark.parametrize(("port", "error"), [("8123", "change PORT"), ("x", "malformed")])
    def test_refuses_a_port_that_the_proxy_cannot_use(self, tmp_path, settings, port, error):
        settings.SARVEX_URL = f"https://shop.example.org:{port}"

        with pytest.raises(CommandError, match=error):
            deploy_files(tmp_path)

    def test_can_be_repeated(self, tmp_path):
        assert deploy_files(tmp_path) == deploy_files(tmp_path)

    def test_writes_nothing_beside_an_edited_file(self, tmp_path):
        (tmp_path / "nginx.conf").write_text("mine")

        with pytest.raises(CommandError, match=r"nginx\.conf exists and differs"):
            deploy_files(tmp_path)

        assert [path.read_text() for path in tmp_path.iterdir()] == ["mine"]

    def test_names_a_folder_that_it_cannot_write_to(self, tmp_path):
        (tmp_path / "file").touch()

        with pytest.raises(CommandError, match="cannot write to"):
            deploy_files(tmp_path / "file")

    def test_needs_the_public_url(self, tmp_path, settings):
        settings.SARVEX_URL = ""

        with pytest.raises(CommandError, match="SARVEX_URL is not set"):
            deploy_files(tmp_path)


@pytest.mark.parametrize("name", UNITS)
def test_a_unit_lets_provider_calls_finish(name):
    [timeout] = re.findall(r"(?m)^TimeoutStopSec=(\d+)$", (SHIPPED / name).read_text())

    max_timeout = max(settings.SARVEX_PROVIDER_TIMEOUT.total_seconds(), WEB_SHUTDOWN_TIMEOUT)
    assert int(timeout) > max_timeout


def test_the_temporary_web_server_differs_only_in_its_program_and_lifetime():
    def options(name):
        return set(re.findall(r"(?m)^\w+=.*$", (SHIPPED / name).read_text()))

    differing = options("sarvex-web.service") ^ options("sarvex-web@.service")

    assert {line.partition("=")[0] for line in differing} == {
        *("Description", "ExecStart"),
        *("Restart", "RestartSec", "StartLimitIntervalSec", "WantedBy"),
    }
