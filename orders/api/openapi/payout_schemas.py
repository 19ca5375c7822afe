"""The OpenAPI descriptions of the routes for beneficiaries and payouts."""

from __future__ import annotations

from typing import Any

from orders.api.openapi import examples
from orders.api.openapi.document_schemas import schema_of
from orders.api.openapi.mandate_schemas import (
    CONFIRMATION,
    CONFIRMATION_ERRORS,
    KEYED_POST,
    MANDATE_ID,
)
from orders.api.openapi.responses import MANDATE_ERRORS, describe_route, ok, page
from orders.api.openapi.schemas import PAGE, PREFER, key_parameter, query, request_example
from orders.api.validation.payout_inputs import (
    BeneficiaryInput,
    ExecutionInput,
    OnboardingLinkInput,
)
from orders.core.api_objects.operation_documents import OperationDocument, operation_document
from orders.core.api_objects.payout_documents import (
    BeneficiaryDocument,
    PayoutDocument,
    beneficiary_document,
    payout_document,
)
from orders.models import Beneficiary, Operation, Payout

OPERATION_ID, TRANSFER_ID = "op_01a22f729e547ddc85760c91591300d7", "tr_1QxT5n2eZvKYlo2C"
_ROW: dict[str, Any] = {"merchant_id": "acme", "created_at": examples.AT}
_beneficiary = Beneficiary(
    id="ben_01a22f726d8e7a52a99dbd92ab697f10",
    handler="stripe",
    name="Northwind Printing",
    destination="acct_1QxT2m2eZvKYlo2C",
    status=Beneficiary.Status.ACTIVE,
    created_by="merchant:default",
    updated_at=examples.AT,
    **_ROW,
)
_payout = Payout(
    id="pyt_01a22f729e547ddc85760c91591300e4",
    mandate_id=MANDATE_ID,
    beneficiary=_beneficiary,
    amount=2500,
    currency="usd",
    reference="INV-1001",
    status=Payout.Status.PAID,
    operation_id=OPERATION_ID,
    provider_reference=TRANSFER_ID,
    created_by="agent:default",
    updated_at=examples.AT,
    **_ROW,
)
BENEFICIARY, PAYOUT = beneficiary_document(_beneficiary), payout_document(_payout)
WITH_LINK = BENEFICIARY | {
    "status": "onboarding",
    "onboarding_url": "https://connect.stripe.com/setup/e/acct_1QxT2m2eZvKYlo2C/Xk2mPq9r",
    "onboarding_expires_at": BENEFICIARY["created_at"],
}
NOT_SENT = {
    "payment_handler_unavailable": "The provider could not be reached. Nothing has changed.",
    "payment_handler_misconfigured": "The provider rejected the merchant's credentials or setup.",
}


def _operation(status: str, **fields: Any) -> dict[str, Any]:
    is_final = status in Operation.FINAL
    operation = Operation(
        id=OPERATION_ID,
        status=status,
        currency="usd",
        handler="stripe",
        idempotency_key="invoice-1001",
        generation=0,
        submitted_at=examples.AT,
        settled_at=examples.AT if is_final else None,
        reference=TRANSFER_ID if is_final else "",
        **_ROW,
        **fields,
    )
    return operation_document(operation)


_PAYING = {"type": "payout", "amount": 2500, "payout_id": _payout.id, "mandate_id": MANDATE_ID}

CREATE_BENEFICIARY = describe_route(
    "createBeneficiary",
    "Create a beneficiary",
    ok("The beneficiary.", BeneficiaryDocument, BENEFICIARY, status=201),
    ok(
        "It is not known yet whether the account was created. Retry with the same key, or read"
        " the beneficiary named in `beneficiary_id`.",
        OperationDocument,
        _operation("indeterminate", type="onboarding", amount=0, beneficiary=_beneficiary),
        status=202,
    ),
    parameters=[key_parameter(required=True), CONFIRMATION],
    request=BeneficiaryInput,
    examples=request_example(
        {name: BENEFICIARY[name] for name in ("handler", "name", "destination")}
    ),
    codes=(*KEYED_POST, *CONFIRMATION_ERRORS, "provider_rejected", "operation_in_progress"),
    notes=NOT_SENT,
)
LIST_BENEFICIARIES = describe_route(
    "listBeneficiaries",
    "List beneficiaries",
    page("A page of beneficiaries.", BeneficiaryDocument, BENEFICIARY),
    parameters=[
        query("status", "Only beneficiaries with this status.", schema_of(Beneficiary.Status)),
        *PAGE,
    ],
)
READ_BENEFICIARY = describe_route(
    "readBeneficiary",
    "Retrieve a beneficiary",
    ok("The beneficiary.", BeneficiaryDocument, BENEFICIARY),
)
CREATE_ONBOARDING_LINK = describe_route(
    "createOnboardingLink",
    "Create an onboarding link",
    ok("The beneficiary, with a new link.", BeneficiaryDocument, WITH_LINK),
    parameters=[key_parameter(required=True), CONFIRMATION],
    request=OnboardingLinkInput,
    examples=request_example({"return_url": "https://shop.example.com/suppliers"}),
    codes=(
        *KEYED_POST,
        *CONFIRMATION_ERRORS,
        "beneficiary_not_ready",
        "payment_handler_unavailable",
    ),
)
EXECUTE_MANDATE = describe_route(
    "executeMandate",
    "Pay a beneficiary",
    ok(
        "The operation has succeeded, or was cancelled before it was sent. Check `status`.",
        OperationDocument,
        _operation("succeeded", **_PAYING),
    ),
    ok(
        "The payout is queued or pending, or its outcome is not known yet. This is not a failure.",
        OperationDocument,
        _operation("indeterminate", **_PAYING),
        status=202,
    ),
    parameters=[key_parameter(required=True), PREFER],
    request=ExecutionInput,
    examples=request_example(
        {"beneficiary": _beneficiary.id, "amount": 2500, "reference": "INV-1001"}
    ),
    codes=(
        *KEYED_POST,
        *MANDATE_ERRORS,
        "payout_reference_used",
        "beneficiary_not_ready",
        "operation_in_progress",
    ),
    notes={"payment_declined": "The provider declined the payout. This is final.", **NOT_SENT},
)
LIST_PAYOUTS = describe_route(
    "listPayouts",
    "List payouts",
    page("A page of payouts.", PayoutDocument, PAYOUT),
    parameters=[
        query("status", "Only payouts with this status.", schema_of(Payout.Status)),
        query("mandate", "Only payouts under this mandate."),
        query("beneficiary", "Only payouts to this beneficiary."),
        query("reference", "Only payouts with this reference."),
        *PAGE,
    ],
)
READ_PAYOUT = describe_route(
    "readPayout", "Retrieve a payout", ok("The payout.", PayoutDocument, PAYOUT)
)
