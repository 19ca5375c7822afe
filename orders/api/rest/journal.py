"""GET /merchants/{m}/journal: each movement of money by tax rate, oldest first."""

from __future__ import annotations

from datetime import date

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from orders.api.authentication import MERCHANT, OPERATOR
from orders.api.openapi import schemas
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.api.rest.orders import one_of
from orders.core.api_objects.journal_documents import JournalRowDocument
from orders.core.mode_filters import IS_COUNTED
from orders.errors import Invalid
from orders.journal.book import book_for_report
from orders.models import JournalRow
from orders.reports.exports import BY_DATE


class ListJournal(Endpoint):
    """List the journal."""

    roles = {"GET": frozenset({MERCHANT, OPERATOR})}
    filters = frozenset({"since", "until", "order_id", "livemode"})

    @extend_schema(**schemas.LIST_JOURNAL)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns the journal's rows by date, oldest first.

        While many orders are still being added, as after an upgrade, the response has the header
        `Journal-Incomplete: true`. Do not file such rows as complete.
        """
        parameters = request.query_params.dict()
        rows = JournalRow.objects.filter(merchant=merchant_id)
        for name, lookup in (("since", "booked_on__gte"), ("until", "booked_on__lte")):
            if name in parameters:
                rows = rows.filter(**{lookup: _date(name, parameters[name])})
        if "order_id" in parameters:
            rows = rows.filter(order=parameters["order_id"])
        if livemode := parameters.get("livemode"):
            rows = rows.filter(livemode=one_of("livemode", livemode, ["true", "false"]) == "true")
        else:
            rows = rows.filter(IS_COUNTED)
        unbooked = book_for_report([merchant_id])
        response = list_response(self, rows, JournalRowDocument.of, order=BY_DATE)
        if unbooked:
            response["Journal-Incomplete"] = "true"
        return response


def _date(name: str, text: str) -> date:
    try:
        return date.fromisoformat(text)
    except ValueError as error:
        message = "Must be a date, such as 2026-12-31."
        raise Invalid(f"{name}: {message}", errors={name: [message]}) from error
