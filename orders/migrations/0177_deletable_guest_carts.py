"""Let a guest's unpaid cart be deleted. Foreign keys still keep one that has a payment attempt."""

from django.db import migrations

from orders.migrations._baseline.lifecycles import PRICE_CHANGE
from orders.migrations._lifecycles import forward

GUESTS_UNPAID = """
    OLD.status IN ('open', 'canceled', 'expired') AND right(OLD.pricing ->> 'agent', 7) = '@guests'
"""


def _trigger(deletable: str) -> str:
    return forward(
        "checkouts_move_forward_only",
        "orders_checkoutsession",
        first=["open"],
        edges=[
            ("open", "completing"),
            ("open", "canceled"),
            ("open", "expired"),
            ("completing", "completed"),
            ("completing", "open"),
            ("completed", "open"),
        ],
        fixed=["merchant_id", "currency", "capture"],
        also_forbidden=PRICE_CHANGE,
        deletable=deletable,
    )


class Migration(migrations.Migration):
    dependencies = [("orders", "0176_index_failed_mails")]
    operations = [migrations.RunSQL([_trigger(GUESTS_UNPAID)], [_trigger("")])]
