"""Staff permissions, enforced on both pages and direct POSTs."""

from __future__ import annotations

import secrets
from collections.abc import Iterator
from typing import Any

import pytest
from django.contrib.auth.models import User
from django.db import connection
from django.test import Client
from django.urls import URLPattern, URLResolver, reverse

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.admin.registry import back_office
from orders.models import ApiKey, Member, Merchant, RefundRequest, StoreOrder
from orders.sandbox.client import SandboxControl
from orders.ui.spending.urls import SPENDING
from tests.orders.admin.conftest import order_of
from tests.orders.models.findings import a_finding
from tests.orders.models.orphan_charges import an_orphan_charge
from tests.orders.models.refund_requests import a_refund_request
from tests.orders.models.webhooks import a_delivery
from tests.orders.pages.store.rows import connect_store, forget_stores
from tests.support.buyers.order_requests import requested
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import SignedInUser, member_of, staff_of
from tests.support.spending.cards import new_card
from tests.support.spending.mandates import read_mandate

GROUPS = ("support", "finance", "auditor")
# The groups that are allowed each action, by route name.
ALLOWED_GROUPS: dict[str, set[str]] = {
    "refund": {"support", "finance"},
    "capture-items": {"finance"},
    "assign": {"finance"},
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
    "store-payment": {"finance"},
    "waive-refund": {"finance"},
    "refund-all": {"support", "finance"},
    "restock": {"support", "finance"},
    "store-refund": {"finance"},
    "store-refund-paid": {"finance"},
    "store-refund-mistake": {"finance"},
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
def targets(acme: Shop, stripe: SandboxControl) -> Iterator[dict[str, str]]:
    """Create a target for every action, and yield their paths."""
    order_id = order_of(acme, capture="manual")
    StoreOrder.objects.create(order_id=order_id, store=connect_store(acme))
    request = a_refund_request()
    event = OutboxEvent.objects.filter(merchant=acme.id)[0]
    webhook = a_delivery()
    member = Member.objects.get(user__username=member_of(acme, "viewer").username)
    shipped = acme.bought()
    acme.order_action(shipped, "ship")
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


def action_path(action: str, targets: dict[str, str]) -> str:
    kind, _, suffix = action.rpartition("_")
    return targets.get(action) or f"{targets[kind]}{suffix}/"


def views() -> Iterator[tuple[str, Any]]:
    """Yield the name and view of every back office route."""

    def walk(patterns: list[Any]) -> Iterator[tuple[str, Any]]:
        for pattern in patterns:
            if isinstance(pattern, URLResolver):
                yield from walk(pattern.url_patterns)
            elif isinstance(pattern, URLPattern):
                yield pattern.name or "", pattern.callback

    yield from walk(back_office.get_urls())


class TestStaffGroup:
    @pytest.mark.sample("finance")
    @pytest.mark.parametrize("group", GROUPS)
    def test_can_get_and_post_only_its_permitted_actions(
        self, targets: dict[str, str], group: str
    ) -> None:
        user = staff_of(group)
        for action, groups in ALLOWED_GROUPS.items():
            path = action_path(action, targets)
            get_status = user.client.get(path, follow=True).status_code
            post_status = user.send(path, {"intent": secrets.token_hex(16)}).status_code
            if group in groups:
                assert get_status == 200, f"{group} cannot see {path}"
                assert post_status != 403, f"{group} cannot do {path}"
            else:
                assert (get_status, post_status) == (403, 403), f"{group} may do {path}"

    @pytest.mark.sample("auditor")
    @pytest.mark.parametrize("group", GROUPS)
    def test_can_stop_cards_and_mandates_except_for_auditors(self, acme, group):
        card, user = new_card(acme), staff_of(group)
        actions = (f"cards/{card.id}/freeze", f"mandates/{card.mandate}/revoke")

        for path in (f"/admin/spending/{action}/" for action in actions):
            if group == "auditor":
                assert user.client.post(path, {"intent": "0" * 32}).status_code == 403
            else:
                user.do(path)

        statuses = card.statuses[1], read_mandate(acme, card.mandate)["status"]
        assert statuses == (("active", "active") if group == "auditor" else ("inactive", "revoked"))

    def test_permission_table_covers_every_action(self) -> None:
        actions = {name for name, view in views() if hasattr(view, "action")}

        assert actions - {name for _, name, _ in SPENDING} == set(ALLOWED_GROUPS)

    def test_can_view_every_list_and_object(self, targets):
        for group in GROUPS:
            user = staff_of(group)
            for name, _ in views():
                if name.endswith("_changelist"):
                    app, model = name.removesuffix("_changelist").split("_")
                    user.see(f"/admin/{app}/{model}/")
            for kind, path in targets.items():
                if kind and kind not in ALLOWED_GROUPS:
                    user.see(path)

    @pytest.mark.parametrize("group", GROUPS)
    def test_can_export_except_for_support(self, acme: Shop, group: str) -> None:
        user = staff_of(group)
        for path in EXPORTS:
            response = user.client.post(path)
            assert response.status_code == (403 if group == "support" else 200)

    def test_account_page_lists_its_permissions(
        self, support: SignedInUser, auditor: SignedInUser
    ) -> None:
        assert "Refund orders, up to each merchant" in support.see("/admin/account/")
        assert "cannot make changes" not in auditor.see("/admin/account/")
        assert "Capture orders" not in support.see("/admin/account/")


class TestReadOnlyAdmin:
    def test_superuser_cannot_add_change_or_delete_rows(self, targets: dict[str, str]) -> None:
        root = Client()
        root.force_login(
            User.objects.create_superuser(f"root-{secrets.token_hex(4)}"),
            backend="django.contrib.auth.backends.ModelBackend",
        )
        for model in back_office._registry:
            self.assert_read_only(root, model)

    def assert_read_only(self, root, model):
        list_path = f"/admin/{model._meta.app_label}/{model._meta.model_name}/"
        shown_at = reverse(f"admin:{back_office.get_model_admin(model).list_name}")
        assert root.get(shown_at).status_code == 200
        assert root.post(shown_at, {"action": "delete_selected"}).status_code == 405
        row = model.objects.first()
        if row is not None:
            assert root.post(f"{list_path}{row.pk}/", {"status": "refunded"}).status_code in {
                404,
                405,
            }
            for suffix in ("delete", "history", "change"):
                assert root.get(f"{list_path}{row.pk}/{suffix}/").status_code == 404
        assert root.get(f"{list_path}add/").status_code == 404

    def test_has_no_default_admin_actions(self) -> None:
        assert not any(back_office.actions)


class TestNonStaffUser:
    def test_is_redirected_to_sign_in_from_every_page(
        self, acme: Shop, targets: dict[str, str]
    ) -> None:
        paths = ["/admin/", "/admin/purchases/search/?q=x", "/admin/anomalies/", "/admin/account/"]
        paths += [*targets.values(), *(action_path(action, targets) for action in ALLOWED_GROUPS)]
        paths += EXPORTS
        for client in (Client(), member_of(acme, "manager").client):
            for path in paths:
                for send in (client.get, client.post):
                    response = send(path)
                    assert response.status_code == 302, path
                    assert response.headers["Location"].startswith("/admin/login/"), path

    def test_only_authentication_routes_are_unguarded(self) -> None:
        open_to_all = {"login", "second-step", "logout", "second-factor"}
        guarded = {name for name, view in views() if hasattr(view, "guarded")}

        assert {name for name, _ in views()} - guarded == open_to_all


class TestSecrets:
    def test_credentials_key_hashes_and_stored_responses_are_never_shown(
        self, acme: Shop, stripe: SandboxControl, auditor: SignedInUser
    ) -> None:
        key = new_key()
        response = acme.complete(acme.checkout(metadata={"note": "for the buyer alone"}), key)
        merchant = Merchant.objects.get(id=acme.id)
        [api_key] = ApiKey.objects.filter(merchant=merchant, role="agent")
        record = IdempotencyRecord.objects.get(merchant=acme.id, key=key)
        secret_values = [
            *acme.stripe_credential().sealed.values(),
            acme.account,
            api_key.hash,
            response.content.decode(),
            bytes(record.answer_body or b"").decode(),
        ]
        html = "".join(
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

        assert record.fingerprint in html
        assert api_key.prefix in html
        assert [value for value in secret_values if value and value in html] == []

    def test_are_not_selected_by_list_queries(self, acme: Shop, auditor: SignedInUser) -> None:
        for path, columns in (
            ("/admin/orders/merchant/", ["sealed"]),
            ("/admin/orders/apikey/", ['"hash"']),
            ("/admin/idempotency/idempotencyrecord/", ["answer_body"]),
            ("/admin/orders/webhookendpoint/", ["secret_sealed"]),
            ("/admin/orders/webhookdelivery/", ["secret_sealed"]),
            ("/admin/orders/store/", ["sealed"]),
            ("/admin/orders/storeorder/", ["sealed"]),
        ):
            queries: list[str] = []
            with connection.execute_wrapper(
                lambda run, sql, *args, queries=queries: (
                    queries.append(str(sql)),
                    run(sql, *args),
                )[1]
            ):
                auditor.see(path)
            assert [column for column in columns for sql in queries if column in sql] == []


class TestSupportRefundLimit:
    def test_defaults_to_zero(
        self, acme: Shop, stripe: SandboxControl, support: SignedInUser
    ) -> None:
        order_id = order_of(acme)

        support.do(f"/admin/purchases/{order_id}/refund/", amount="1.00", reason="Late")

        assert stripe.summary(acme.account).refunds == 0
        assert RefundRequest.objects.filter(order_id=order_id, status="waiting").count() == 1

    def test_is_set_by_finance_and_audited(self, acme: Shop, finance: SignedInUser) -> None:
        finance.do(f"/admin/orders/merchant/{acme.id}/refund-limit/", amount="12.50")

        assert Merchant.objects.get(id=acme.id).support_refund_limits == {"usd": 1250}
        [entry] = [row for row in acme.mutations() if row["mutation_type"] == "set_refund_limit"]
        assert entry["actor"] == finance.actor
        assert entry["handler_response"] == {"before": 0, "after": 1250, "currency": "usd"}

    @pytest.mark.fast
    def test_cannot_exceed_the_maximum_checkout_total(
        self, acme: Shop, finance: SignedInUser
    ) -> None:
        path = f"/admin/orders/merchant/{acme.id}/refund-limit/"

        page_text = finance.do(path, amount="10000000000.00")
        finance.do(path, amount="9999999999.99")

        assert "maximum checkout total of 9,999,999,999.99 USD" in page_text
        assert Merchant.objects.get(id=acme.id).support_refund_limits == {"usd": 999_999_999_999}
