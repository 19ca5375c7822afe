"""Bulk shipments, and corrections to shipping details."""

from __future__ import annotations

from django.db import models
from django.db.models.functions import Now

from orders.models.orders import Order


class ShipmentBatch(models.Model):
    """Orders that a user ships together after previewing the result for each row.

    Each row's idempotency key is derived from `id`. Only the user named by `actor` can see the
    batch. `source` is the pasted text, kept for editing.
    """

    id = models.UUIDField(primary_key=True)
    actor = models.CharField(max_length=255)
    created_at = models.DateTimeField(db_default=Now())
    confirmed_at = models.DateTimeField(null=True)
    source = models.TextField(blank=True, default="", db_default="")

    class Meta:
        verbose_name_plural = "shipment batches"
        indexes = [models.Index(fields=["created_at"], name="shipment_batches_by_time")]

    def __str__(self) -> str:
        return self.id.hex


class ShipmentLine(models.Model):
    """An order's rows in a batch. `text` names it, and `detail` says why it is not shipped.

    A row with a `warning` is left out until the user chooses to ship it anyway.
    """

    class Status(models.TextChoices):
        """ready → shipped or refused. A row that cannot be shipped starts as `left_out`."""

        READY = "ready"
        LEFT_OUT = "left_out"
        SHIPPED = "shipped"
        REFUSED = "refused"

    id = models.BigAutoField(primary_key=True)
    batch = models.ForeignKey(
        ShipmentBatch, on_delete=models.CASCADE, related_name="lines", db_index=False
    )
    number = models.PositiveIntegerField()
    text = models.CharField(max_length=500)
    order = models.ForeignKey(
        Order, on_delete=models.PROTECT, related_name="+", null=True, db_index=False
    )
    carrier = models.CharField(max_length=100, blank=True)
    tracking_number = models.CharField(max_length=200, blank=True)
    status = models.CharField(max_length=10, choices=Status, default=Status.READY)
    detail = models.TextField(blank=True)
    warning = models.TextField(blank=True, default="", db_default="")
    # The codes of the shipping holds that `warning` describes. Only these are overridden.
    holds = models.JSONField(null=True)
    # A list of `PlannedParcel`. Null ships all that is left as one parcel.
    parcels = models.JSONField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["batch", "number"], name="one_shipment_line_per_number")
        ]

    def __str__(self) -> str:
        return f"{self.batch_id} {self.number}"


class ShippingCorrection(models.Model):
    """The old and new values of a change to an order's carrier, tracking number, address or email.

    It outlives its audit entry, `mutation_id`, because a dispute can come later.
    """

    MUTATION_TYPE = "update_shipping"

    id = models.BigAutoField(primary_key=True)
    order = models.ForeignKey(
        Order, on_delete=models.PROTECT, related_name="shipping_corrections", db_index=False
    )
    mutation_id = models.CharField(max_length=40)
    previous = models.JSONField()
    corrected = models.JSONField()
    actor = models.CharField(max_length=255)
    created_at = models.DateTimeField(db_default=Now())

    class Meta:
        indexes = [models.Index(fields=["order"], name="shipping_corrections_by_order")]

    def __str__(self) -> str:
        return self.mutation_id
