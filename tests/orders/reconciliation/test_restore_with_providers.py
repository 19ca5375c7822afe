"""after_restore and reconcile_provider cover each provider up to the end of its lists."""

from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import call_command
from django.db.models import F
from django.utils import timezone

from orders.handlers.adyen import AdyenHandler
from orders.handlers.registry import handler_for
from orders.handlers.stripe import StripeHandler
from orders.merchants.credentials import save_credentials
from orders.models import Merchant, ProviderCredential
from orders.payments.outcomes.accounts import account_of
from orders.reconciliation.after_restore import reconcile_merchant
from orders.reconciliation.unread_periods import read_due_periods
from tests.orders.merchants.test_set_provider import run, shop_without_provider
from tests.support.database.restores import after_restore, bought, lose_purchase
from tests.support.shops.shop import new_key, open_shop

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone", "stripe")]
LAG = timedelta(hours=3)


class Late(StripeHandler):
    def listed_until(self, now):
        return now - LAG


@pytest.fixture
def late(settings):
    settings.PAYMENT_HANDLERS = {**settings.PAYMENT_HANDLERS, "stripe": f"{__name__}.Late"}


def close(shop):
    since, now = timezone.now() - timedelta(hours=1), timezone.now()
    merchant = Merchant.objects.filter(id=shop.id)
    merchant.update(restored_since=since, compared_until=since, closed_at=now)
    return merchant


@pytest.mark.extended
def test_a_provider_stays_paused_until_the_lost_period_is_listed(acme, late, monkeypatch):
    checkout, _, _ = bought(acme)
    lose_purchase(checkout)
    merchant = close(acme)

    output, error = after_restore()

    assert f"{acme.id}:stripe is paused. Stripe has listed payments only up to" in output
    due = merchant.get().closed_at + LAG + timedelta(minutes=7)
    assert f"expects to read it at {due:%F %H:%M} UTC" in output
    assert acme.id in error
    assert acme.complete(checkout, new_key()).status == 503

    later = timezone.now() + LAG + timedelta(minutes=7)
    monkeypatch.setattr("orders.reconciliation.lost_period.database_now", lambda: later)
    assert f"{acme.id}:stripe: resumed" in after_restore()[0]
    assert acme.complete(checkout, new_key()).json()["code"] == "checkout_already_completed"


def test_skipping_a_provider_is_audited(acme, late):
    close(acme)
    assert "name a merchant and a handler" in after_restore("--skip=stripe")[1]

    assert f"{acme.id}: open" in after_restore(f"--skip={acme.id}:stripe")[0]

    [entry] = acme.mutations(mutation_type="open_after_restore")
    assert entry["handler_response"]["skipped_handlers"] == ["stripe"]


def test_a_removed_provider_counts_only_if_it_was_set_in_the_lost_period(acme):
    acme.bought()
    run(acme, b"", "--remove")
    close(acme)

    assert f"{acme.id}:stripe" in after_restore()[1]

    after_restore(f"--give-up={acme.id}:stripe")
    rows = ProviderCredential.objects.filter(merchant=acme.id)
    rows.update(updated_at=F("updated_at") - timedelta(days=1))
    close(acme)
    assert acme.id not in after_restore()[1]


def test_a_merchant_without_a_provider_reopens():
    shop = shop_without_provider()
    close(shop)

    assert f"{shop.id}: open" in after_restore()[0]


def test_reconcile_provider_says_that_the_day_is_not_fully_listed(acme, late):
    output, day = StringIO(), (timezone.now() - LAG).date().isoformat()

    call_command("reconcile_provider", acme.id, date=day, stdout=output, stderr=output)

    assert "warning: Stripe has only listed payments up to" in output.getvalue()


def test_adyens_account_is_checked_at_adyen_and_not_in_the_stored_events(monkeypatch):
    monkeypatch.setattr(AdyenHandler, "listed_until", lambda self, now: now)
    shop, other = (open_shop(name, handlers=("adyen",)) for name in ("acme", "rival"))
    shop.buy()  # its webhook is lost
    merchant = close(shop)

    def reason():
        read_due_periods()
        return merchant.get().unread_periods.get().obstacle

    account_of(handler_for("adyen", merchant.get()))
    list(reconcile_merchant(merchant.get(), actor="system:tests"))
    assert "report" in reason()

    shop.deliver_events()
    save_credentials(merchant_id=shop.id, handler="adyen", values=other.provider().credentials())
    assert "belongs to a different account" in reason()
    after_restore(f"--give-up={shop.id}:adyen")
