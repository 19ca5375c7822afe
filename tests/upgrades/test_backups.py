"""The current `sarvex restore` loads the backup that a release wrote."""

import pytest
from django.conf import settings

from sarvex.database import privileges
from tests.operators import new_operator
from tests.processes import api_bases
from tests.upgrades.releases import RELEASES, only_releases
from tests.upgrades.stored_data import connect

pytestmark = pytest.mark.timeout(600)

ORDERS = "SELECT order_id, amount_total FROM orders_order"
ACTIVE_MANDATES = "SELECT id FROM orders_mandate WHERE status = 'active'"


@only_releases(lambda release: release == RELEASES[-1])
def test_keeps_the_orders_and_suspends_the_mandates(
    release, old, installation_of, stripe_url, tmp_path
):
    file = str(tmp_path / "release.dump")
    with installation_of(release).using(old.database) as sarvex:
        sarvex.command("backup", file)
    (tmp_path / ".env").write_text(f"SECRET_KEY='{settings.SECRET_KEY}'\n")
    timeouts = {"SARVEX_PROVIDER_TIMEOUT": "4", "SARVEX_STALE_AFTER": "4.1"}

    with new_operator(tmp_path) as operator:
        assert operator.init() is None
        restored = operator.run("restore", file, **api_bases(stripe_url), **timeouts)

        output = restored.stdout + restored.stderr
        assert f"{old.buyer_scenario.merchant}: open" in output, output
        assert f"{old.scenario.merchant}: stays closed: PayPal has listed payments only" in output
        with connect(old.database) as before, operator.connect() as after:
            assert privileges.problems(after.cursor()) == []
            assert set(before.execute(ORDERS)) <= set(after.execute(ORDERS))
            assert before.execute(ACTIVE_MANDATES).fetchall()
            assert after.execute(ACTIVE_MANDATES).fetchall() == []
