"""The API's routes."""

from __future__ import annotations

from django.urls import path

from orders.api.buyer import onboarding
from orders.api.path_ids import MERCHANT_PATH
from orders.api.rest import (
    anomalies,
    cards,
    catalogue,
    checkouts,
    confirmations,
    evidence,
    idempotency_keys,
    journal,
    mandates,
    mutations,
    operations,
    order_actions,
    order_requests,
    orders,
    payouts,
    provider_events,
    purchases,
    webhooks,
)

WEBHOOK_ENDPOINT = f"{MERCHANT_PATH}/webhook-endpoints/<webhook_endpoint:endpoint_id>"
WEBHOOK_DELIVERY = f"{MERCHANT_PATH}/webhook-deliveries/<webhook_delivery:delivery_id>"

urlpatterns = [
    path("checkout", checkouts.CreateCheckout.as_view()),
    path("checkout/<checkout:checkout_id>", checkouts.ReadCheckout.as_view()),
    path("checkout/<checkout:checkout_id>/complete", checkouts.CompleteCheckout.as_view()),
    path("checkout/<checkout:checkout_id>/cancel", checkouts.CancelCheckout.as_view()),
    path(
        "handlers/<slug:handler>/<merchant:merchant_id>/events",
        provider_events.ReceiveProviderEvent.as_view(),
    ),
    path(f"{MERCHANT_PATH}/orders", orders.ListOrders.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>", orders.ReadOrder.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/evidence", evidence.ReadEvidence.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/confirm", order_actions.ConfirmOrder.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/capture", order_actions.CaptureOrder.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/ship", order_actions.ShipOrder.as_view()),
    path(
        f"{MERCHANT_PATH}/orders/<order:order_id>/shipping", order_actions.UpdateShipping.as_view()
    ),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/refund", order_actions.RefundOrder.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/assign", order_actions.AssignAmount.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/restock", order_actions.RestockItems.as_view()),
    path(f"{MERCHANT_PATH}/orders/<order:order_id>/void", order_actions.VoidOrder.as_view()),
    path(f"{MERCHANT_PATH}/purchases/<purchase:purchase_id>", purchases.ReadPurchase.as_view()),
    path(f"{MERCHANT_PATH}/anomalies", anomalies.ListAnomalies.as_view()),
    path(f"{MERCHANT_PATH}/journal", journal.ListJournal.as_view()),
    path(f"{MERCHANT_PATH}/mutations", mutations.ListMutations.as_view()),
    path(f"{MERCHANT_PATH}/operations", operations.ListOperations.as_view()),
    path(
        f"{MERCHANT_PATH}/operations/<operation:operation_id>", operations.ReadOperation.as_view()
    ),
    path(
        f"{MERCHANT_PATH}/operations/<operation:operation_id>/cancel",
        operations.CancelOperation.as_view(),
    ),
    path(
        f"{MERCHANT_PATH}/operations/<operation:operation_id>/look-up",
        operations.LookUpOperation.as_view(),
    ),
    path(
        f"{MERCHANT_PATH}/operations/<operation:operation_id>/end-authentication",
        operations.EndAuthentication.as_view(),
    ),
    path(f"{MERCHANT_PATH}/events", webhooks.ListEvents.as_view()),
    path(f"{MERCHANT_PATH}/webhook-endpoints", webhooks.WebhookEndpoints.as_view()),
    path(WEBHOOK_ENDPOINT, webhooks.WebhookEndpointDetail.as_view()),
    path(f"{WEBHOOK_ENDPOINT}/test", webhooks.SendTestEvent.as_view()),
    path(f"{WEBHOOK_ENDPOINT}/rotate-secret", webhooks.RotateWebhookSecret.as_view()),
    path(f"{WEBHOOK_ENDPOINT}/enable", webhooks.EnableWebhookEndpoint.as_view()),
    path(f"{WEBHOOK_ENDPOINT}/disable", webhooks.DisableWebhookEndpoint.as_view()),
    path(f"{WEBHOOK_ENDPOINT}/redeliver", webhooks.RedeliverToWebhookEndpoint.as_view()),
    path(f"{MERCHANT_PATH}/webhook-deliveries", webhooks.ListWebhookDeliveries.as_view()),
    path(f"{WEBHOOK_DELIVERY}/redeliver", webhooks.RedeliverWebhook.as_view()),
    *order_requests.urlpatterns,
    *mandates.urlpatterns,
    *confirmations.urlpatterns,
    *cards.urlpatterns,
    *payouts.urlpatterns,
    *onboarding.urlpatterns,
    *catalogue.urlpatterns,
    path(
        f"{MERCHANT_PATH}/idempotency-keys/<path:key>",
        idempotency_keys.ReadIdempotencyKey.as_view(),
    ),
]
