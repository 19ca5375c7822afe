"""Who may do what: by the group, by the page and by the form that is sent past the page."""

from __future__ import annotations

import secrets
from collections.abc import Iterator
from typing import Any

import pytest
from django.contrib.auth.models import User
from django.db import connection
from django.test import Client
from django.urls import URLPattern, URLResolver

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.admin.office import back_office
from orders.models import ApiKey, Member, Merchant, RefundRequest, StoreOrder
from orders.sandbox.client import SandboxControl
from orders.ui.spending.urls import SPENDING
from tests.cards import new_card
from tests.mandates import read_mandate
from tests.order_requests import requested
from tests.orders.admin.conftest import order_of
from tests.orders.models.findings import a_finding
from tests.orders.models.orphan_charges import an_orphan_charge
from tests.orders.models.refund_requests import a_refund_request
from tests.orders.models.webhooks import a_delivery
from tests.orders.pages.store.rows import connect_store, forget_stores
from tests.people import Person, member_of, staff_of
from tests.shop import Shop, new_key

GROUPS = ("support", "finance", "auditor")
# What each group may do; the address of the deed, by what it is done to.
DEEDS: dict[str, set[str]] = {
    "refund": {"support", "finance"},
    "capture-items": {"finance"},
    "assign": {"finance"},
    "refund-items": {"support", "finance"},
    "cancel-order": {"support", "finance"},
    "capture": {"finance"},
    "void": {"finance"},
    "confirm": {"support", "finance"},
    "ship": {"support", "finance"},
    "shipping": {"support", "finance"},
    "receipt": {"support", "finance"},
    "parcel-delivered": {"support", "finance"},
    "parcel-tracking": {"support", "finance"},
    "parcel-resend": {"support", "finance"},
    "accept-order-request": {"support", "finance"},
    "approve-return": {"support", "finance"},
    "decline-order-request": {"support", "finance"},
    "cancel-payment": {"support", "finance"},
    "check-payment": {"support", "finance"},
    "resolve-payment": {"finance"},
    "paid-another-way": {"finance"},
    "erase-customer": {"finance"},
    "retry-sync": {"support", "finance"},
    "orders_operation_look-up": {"support", "finance"},
    "orders_operation_end-authentication": {"support", "finance"},
    "orders_operation_settle": {"finance"},
    "orders_operation_repeat": {"finance"},
    "orders_operation_cancel": {"support", "finance"},
    "orders_refundrequest_approve": {"finance"},
    "orders_refundrequest_refuse": {"finance"},
    "orders_orphancharge_order": {"finance"},
    "orders_orphancharge_release": {"finance"},
    "orders_finding_close": {"finance"},
    "orders_merchant_refund-limit": {"finance"},
    "orders_merchant_emails": {"support", "finance"},
    "orders_merchant_hosts": {"finance"},
    "orders_member_end-access": {"finance"},
    "idempotency_outboxevent_redeliver": {"support", "finance"},
    "orders_webhookendpoint_disable": {"support", "finance"},
    "orders_webhookendpoint_enable": {"support", "finance"},
    "orders_webhookendpoint_redeliver": {"support", "finance"},
    "orders_webhookdelivery_redeliver": {"support", "finance"},
}
EXPORTS = [
    "/admin/purchases/export/",
    "/admin/export/orders/",
    "/admin/export/operations/",
    "/admin/export/mutations/",
]


@pytest.fixture
def rows(acme: Shop, stripe: SandboxControl) -> Iterator[dict[str, str]]:
    """Have a row of everything that something can be done to; return their addresses."""
    order_id = order_of(acme, capture="manual")
    StoreOrder.objects.create(order_id=order_id, store=connect_store(acme))
    request = a_refund_request()
    event = OutboxEvent.objects.filter(merchant=acme.id)[0]
    webhook = a_delivery()
    member = Member.objects.get(user__username=member_of(acme, "viewer").username)
    shipped = acme.bought()
    acme.ask(shipped, "ship")
    order_request = f"/admin/purchases/{shipped}/requests/{requested(acme, shipped, 1)['id']}"
    payment = f"/admin/purchases/payments/{acme.operations()[0]['id']}"
    yield {
        "parcel-delivered": f"/admin/purchases/{shipped}/parcels/1/delivered/",
        "parcel-tracking": f"/admin/purchases/{shipped}/parcels/1/tracking/",
        "parcel-resend": f"/admin/purchases/{shipped}/parcels/1/resend/",
        "accept-order-request": f"{order_request}/accept/",
        "approve-return": f"{order_request}/approve/",
        "decline-order-request": f"{order_request}/decline/",
        "cancel-payment": f"{payment}/end-authentication/",
        "check-payment": f"{payment}/check/",
        "resolve-payment": f"{payment}/resolve/",
        "orders_order": f"/admin/orders/order/{order_id}/",
        "": f"/admin/purchases/{order_id}/",
        "orders_operation": f"/admin/orders/operation/{acme.operations()[0]['id']}/",
        "orders_refundrequest": f"/admin/orders/refundrequest/{request.id}/",
        "orders_orphancharge": f"/admin/orders/orphancharge/{an_orphan_charge().id}/",
        "orders_finding": f"/admin/orders/finding/{a_finding().id}/",
        "orders_merchant": f"/admin/orders/merchant/{acme.id}/",
        "orders_member": f"/admin/orders/member/{member.pk}/",
        "orders_webhookendpoint": f"/admin/orders/webhookendpoint/{webhook.endpoint_id}/",
        "orders_webhookdelivery": f"/admin/orders/webhookdelivery/{webhook.id}/",
        "idempotency_outboxevent": f"/admin/idempotency/outboxevent/{event.pk}/",
    }
    forget_stores()


def address(deed: str, rows: dict[str, str]) -> str:
    """Return where something is done."""
    kind, _, verb = deed.rpartition("_")
    return rows.get(deed) or f"{rows[kind]}{verb}/"


def views() -> Iterator[tuple[str, Any]]:
    """Yield the name and the view of every address of the back office."""

    def walk(patterns: list[Any]) -> Iterator[tuple[str, Any]]:
        for one in patterns:
            if isinstance(one, URLResolver):
                yield from walk(one.url_patterns)
            elif isinstance(one, URLPattern):
                yield one.name or "", one.callback

    yield from walk(back_office.get_urls())


class TestAGroup:
    """support, finance, auditor."""

    @pytest.mark.parametrize("group", GROUPS)
    def test_may_do_what_the_table_says_and_is_refused_the_rest_by_page_and_by_form(
        self, rows: dict[str, str], group: str
    ) -> None:
        person = staff_of(group)
        for deed, groups in DEEDS.items():
            path = address(deed, rows)
            looked = person.client.get(path, follow=True).status_code
            sent = person.client.post(path, {"intent": secrets.token_hex(16)}).status_code
            if group in groups:
                assert looked == 200, f"{group} cannot see {path}"
                assert sent != 403, f"{group} cannot do {path}"
            else:
                assert (looked, sent) == (403, 403), f"{group} may do {path}"

    @pytest.mark.parametrize("group", GROUPS)
    def test_stops_cards_and_mandates_unless_it_only_audits(self, acme, group):
        card, person = new_card(acme), staff_of(group)
        actions = (f"cards/{card.id}/freeze", f"mandates/{card.mandate}/revoke")

        for path in (f"/admin/spending/{action}/" for action in actions):
            if group == "auditor":
                assert person.client.post(path, {"intent": "0" * 32}).status_code == 403
            else:
                person.do(path)

        statuses = card.statuses[1], read_mandate(acme, card.mandate)["status"]
        assert statuses == (("active", "active") if group == "auditor" else ("inactive", "revoked"))

    def test_is_asked_about_every_step_here(self) -> None:
        steps = {name for name, view in views() if hasattr(view, "step")}

        assert steps - {name for _, name, _ in SPENDING} == set(DEEDS)

    def test_sees_everything(self, rows):
        for group in GROUPS:
            person = staff_of(group)
            for name, _ in views():
                if name.endswith("_changelist"):
                    app, model = name.removesuffix("_changelist").split("_")
                    person.see(f"/admin/{app}/{model}/")
            for kind, path in rows.items():
                if kind and kind not in DEEDS:
                    person.see(path)

    @pytest.mark.parametrize("group", GROUPS)
    def test_takes_lists_away_if_it_may(self, acme: Shop, group: str) -> None:
        person = staff_of(group)
        for path in EXPORTS:
            response = person.client.post(path)
            assert response.status_code == (403 if group == "support" else 200)

    def test_is_told_on_its_own_page_what_it_may_do(self, support: Person, auditor: Person) -> None:
        assert "Refund orders, up to each merchant" in support.see("/admin/account/")
        assert "cannot make changes" not in auditor.see("/admin/account/")
        assert "Capture orders" not in support.see("/admin/account/")


class TestNobody:
    """Adds, changes or deletes a row by hand, whatever the permissions."""

    def test_has_an_address_for_it(self, rows: dict[str, str]) -> None:
        root = Client()
        root.force_login(
            User.objects.create_superuser(f"root-{secrets.token_hex(4)}"),
            backend="django.contrib.auth.backends.ModelBackend",
        )
        for model in back_office._registry:
            self.assert_read_only(root, model)

    def assert_read_only(self, root, model):
        listed = f"/admin/{model._meta.app_label}/{model._meta.model_name}/"
        assert root.get(listed, follow=True).status_code == 200
        assert root.post(listed, {"action": "delete_selected"}).status_code == 405
        row = model.objects.first()
        if row is not None:
            assert root.post(f"{listed}{row.pk}/", {"status": "refunded"}).status_code in {404, 405}
            for verb in ("delete", "history", "change"):
                assert root.get(f"{listed}{row.pk}/{verb}/").status_code == 404
        assert root.get(f"{listed}add/").status_code == 404

    def test_is_left_with_an_action_of_the_admins_own(self) -> None:
        assert not any(back_office.actions)


class TestAStranger:
    """Somebody who is not of the back office."""

    def test_is_sent_to_the_door_from_every_page(self, acme: Shop, rows: dict[str, str]) -> None:
        paths = ["/admin/", "/admin/purchases/search/?q=x", "/admin/anomalies/", "/admin/account/"]
        paths += [*rows.values(), *(address(deed, rows) for deed in DEEDS)]
        paths += EXPORTS
        for client in (Client(), member_of(acme, "manager").client):
            for path in paths:
                for send in (client.get, client.post):
                    response = send(path)
                    assert response.status_code == 302, path
                    assert response.headers["Location"].startswith("/admin/login/"), path

    def test_meets_the_door_at_every_address(self) -> None:
        open_to_all = {"login", "second-step", "logout", "second-factor"}
        guarded = {name for name, view in views() if hasattr(view, "guarded")}

        assert {name for name, _ in views()} - guarded == open_to_all


class TestASecret:
    """Stands on no page."""

    def test_of_a_merchant_a_key_or_an_answer_is_shown_nowhere(
        self, acme: Shop, stripe: SandboxControl, auditor: Person
    ) -> None:
        key = new_key()
        answer = acme.complete(acme.checkout(metadata={"note": "for the buyer alone"}), key)
        merchant = Merchant.objects.get(id=acme.id)
        [api_key] = ApiKey.objects.filter(merchant=merchant, role="agent")
        record = IdempotencyRecord.objects.get(merchant=acme.id, key=key)
        secret = [
            merchant.stripe_secret_key_sealed,
            merchant.stripe_webhook_secret_sealed,
            acme.account,
            api_key.hash,
            answer.content.decode(),
            bytes(record.answer_body or b"").decode(),
        ]
        shown = "".join(
            auditor.see(path)
            for path in (
                f"/admin/orders/merchant/{acme.id}/",
                "/admin/orders/merchant/",
                f"/admin/orders/apikey/{api_key.pk}/",
                "/admin/orders/apikey/",
                f"/admin/idempotency/idempotencyrecord/{record.pk}/",
                "/admin/idempotency/idempotencyrecord/",
            )
        )

        assert record.fingerprint in shown
        assert api_key.prefix in shown
        assert [one for one in secret if one and one in shown] == []

    def test_is_not_even_read_for_a_list(self, acme: Shop, auditor: Person) -> None:
        for path, columns in (
            ("/admin/orders/merchant/", ["sealed"]),
            ("/admin/orders/apikey/", ['"hash"']),
            ("/admin/idempotency/idempotencyrecord/", ["answer_body"]),
            ("/admin/orders/webhookendpoint/", ["secret_sealed"]),
            ("/admin/orders/webhookdelivery/", ["secret_sealed"]),
            ("/admin/orders/store/", ["sealed"]),
            ("/admin/orders/storeorder/", ["sealed"]),
        ):
            asked: list[str] = []
            with connection.execute_wrapper(
                lambda run, sql, *more, asked=asked: (asked.append(str(sql)), run(sql, *more))[1]
            ):
                auditor.see(path)
            assert [column for column in columns for sql in asked if column in sql] == []


class TestALimit:
    """What support may refund alone."""

    def test_is_nothing_before_it_is_set(
        self, acme: Shop, stripe: SandboxControl, support: Person
    ) -> None:
        order_id = order_of(acme)

        support.do(f"/admin/purchases/{order_id}/refund/", amount="1.00", reason="Late")

        assert stripe.summary(acme.account).refunds == 0
        assert RefundRequest.objects.filter(order_id=order_id, status="waiting").count() == 1

    def test_is_set_by_finance_and_stands_in_the_trail(self, acme: Shop, finance: Person) -> None:
        finance.do(f"/admin/orders/merchant/{acme.id}/refund-limit/", amount="12.50")

        assert Merchant.objects.get(id=acme.id).support_refund_limits == {"usd": 1250}
        [line] = [one for one in acme.mutations() if one["mutation_type"] == "set_refund_limit"]
        assert line["actor"] == finance.actor
        assert line["handler_response"] == {"before": 0, "after": 1250, "currency": "usd"}

    def test_is_no_more_than_a_checkout_can_come_to(self, acme: Shop, finance: Person) -> None:
        address = f"/admin/orders/merchant/{acme.id}/refund-limit/"

        page_text = finance.do(address, amount="1000000.00")
        finance.do(address, amount="999999.99")

        assert "maximum checkout total of 999,999.99 USD" in page_text
        assert Merchant.objects.get(id=acme.id).support_refund_limits == {"usd": 99_999_999}
