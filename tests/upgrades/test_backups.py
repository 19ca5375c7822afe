"""The current `sarvex restore` loads the backup that a release wrote."""

import pytest
from django.conf import settings

from sarvex.database import privileges
from tests.support.deployment.operators import new_operator
from tests.support.deployment.processes import api_bases
from tests.upgrades.agent_scenario import AgentScenario
from tests.upgrades.buyer_scenario import BuyerScenario
from tests.upgrades.releases import only_releases
from tests.upgrades.stored_data import connect

pytestmark = pytest.mark.timeout(600)

ORDERS = "SELECT order_id, amount_total FROM orders_order"
ACTIVE_MANDATES = "SELECT id FROM orders_mandate WHERE status = 'active'"


@pytest.mark.extended
@only_releases(lambda release: release.is_live and release.has_buyer_features)
def test_keeps_the_orders_and_suspends_the_mandates(
    release, installed, installation_of, stripe, stripe_url, tmp_path
):
    file = str(tmp_path / "release.dump")
    with installation_of(release).using(installed) as sarvex:
        agents, buyers = AgentScenario(sarvex, stripe).run(), BuyerScenario(sarvex, stripe).run()
        sarvex.command("backup", file)
    (tmp_path / ".env").write_text(f"SECRET_KEY='{settings.SECRET_KEY}'\n")
    timeouts = {"SARVEX_PROVIDER_TIMEOUT": "4", "SARVEX_STALE_AFTER": "4.1"}

    with new_operator(tmp_path) as operator:
        assert operator.init() is None
        restored = operator.run("restore", file, **api_bases(stripe_url), **timeouts)

        output = restored.stdout + restored.stderr
        assert f"{buyers.merchant}: open" in output, output
        assert f"{agents.merchant}:paypal is paused. PayPal has listed payments only" in output
        with connect(installed) as before, operator.connect() as after:
            assert privileges.problems(after.cursor()) == []
            assert set(before.execute(ORDERS)) <= set(after.execute(ORDERS))
            assert before.execute(ACTIVE_MANDATES).fetchall()
            assert after.execute(ACTIVE_MANDATES).fetchall() == []
