"""A form that another release rendered is refused, and cannot repeat its action."""

import pytest

from tests.orders.ui.conftest import in_both_uis
from tests.support.shops.users import filled_in

EXPIRED = "This form has expired"


def send_as(release, form):
    """Send a form as that release rendered it. Releases before 0.7.0 did not name themselves."""
    fields = {name: value for name, value in form.fields.items() if name != "release"}
    fields |= {"release": release} if release else {}
    return form.sender.client.post(form.path, fields, follow=True).text


@pytest.mark.extended
@in_both_uis
@pytest.mark.parametrize("release", [None, "99.0.0"])
def test_is_replaced_by_an_empty_form_with_the_same_token(acme, stripe, ui_user, release):
    order_id = acme.bought()
    form = ui_user.session.opens(ui_user.path(order_id, "refund"), extra="5", reason="Late")

    page = send_as(release, form)

    assert EXPIRED in page
    assert stripe.summary(acme.account).refunds == 0
    fields = filled_in(page)
    assert (fields["intent"], fields.get("extra")) == (form.fields["intent"], None)
    ui_user.session.client.post(form.path, fields | {"extra": "6", "reason": "Late"})
    assert acme.order(order_id)["amount_refunded"] == 600


@pytest.mark.extended
def test_offers_no_new_form_if_it_was_submitted_before(acme, stripe, ui_user):
    form = ui_user.session.opens(ui_user.path(acme.bought(), "refund"), extra="5", reason="Late")
    form.send()

    page = send_as(None, form)

    assert "This form was already submitted" in page
    assert "intent" not in filled_in(page)
    assert stripe.summary(acme.account).refunds == 1


def test_gets_no_preview_and_leaves_no_message(acme, ui_user):
    path = ui_user.path(acme.bought(), "refund")

    response = ui_user.session.client.post(path, {"preview": "", "extra": "5"})

    assert response.status_code == 303
    assert EXPIRED not in ui_user.session.see(path)
