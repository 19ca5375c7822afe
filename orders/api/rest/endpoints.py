"""Base views of the REST API: authentication, roles and merchant isolation."""

from __future__ import annotations

from typing import Any, ClassVar

from django.http import HttpRequest
from django.utils.functional import cached_property
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.views import APIView

from orders.api.authentication import Forbidden
from orders.api.bodies import read_body, read_optional_body
from orders.api.lost import lost_in_restore
from orders.api.problems import django_request, invalid_fields
from orders.core.access import Principal
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import NotFound
from orders.models import ApiKey, Merchant

# Filters that identify a purchase. After a restore, an empty result may mean that it was lost.
PURCHASE_FILTERS = frozenset({"idempotency_key", "checkout_session_id", "order_id", "email", "q"})


class Endpoint(APIView):
    """A route of the API. `roles` says who may use each method."""

    roles: ClassVar[dict[str, frozenset[ApiKey.Role]]] = {}
    # Query parameters that GET understands besides `limit` and `cursor`.
    filters: ClassVar[frozenset[str]] = frozenset()

    def initial(self, request: Request, *args: Any, **kwargs: Any) -> None:
        """Check the API key, the path's merchant (404), the role and the query parameters."""
        super().initial(request, *args, **kwargs)
        # HEAD needs GET's role, because its headers reveal the same resource.
        self._authorize("GET" if request.method == "HEAD" else request.method or "")
        self._validate_query(request)

    def _authorize(self, method: str) -> None:
        principal = self.principal
        merchant_id = self.kwargs.get("merchant_id")
        if merchant_id is not None and merchant_id != principal.merchant_id:
            raise NotFound("The requested resource does not exist.")
        allowed = self.roles.get(method, frozenset())
        if allowed and principal.role not in allowed:
            needed = " or ".join(sorted(allowed))
            raise Forbidden(
                f"This request requires an API key with the {needed} role. Your key has the"
                f" {principal.role} role."
            )

    def handle_exception(self, exc: Exception) -> Response:
        """Do not return a 404 for a resource that a database restore may have lost."""
        if isinstance(exc, NotFound) and self._is_own_merchant:
            exc = lost_in_restore(self.principal.merchant_id, self.kwargs.values()) or exc
        return super().handle_exception(exc)

    def paginated_response(self, page: dict[str, Any]) -> Response:
        """Return a page. After a restore, an empty search for a purchase is an error instead."""
        if not page["data"] and PURCHASE_FILTERS & set(self.request.query_params):
            reject_after_restore(Merchant.objects.get(id=self.principal.merchant_id))
        return Response(page)

    @property
    def _is_own_merchant(self) -> bool:
        """Whether the path names the caller's merchant, or no merchant."""
        own = self.principal.merchant_id
        return bool(self.kwargs.get("merchant_id", own) == own)

    def _validate_query(self, request: Request) -> None:
        errors = {}
        for name, values in request.query_params.lists():
            if name not in self.filters | {"limit", "cursor"}:
                errors[name] = ["Unknown parameter."]
            elif len(values) > 1:
                errors[name] = ["Must not be repeated."]
            elif not values[0] or "\0" in values[0]:
                # An empty filter would list everything, which is probably a mistake.
                errors[name] = ["Must not be empty or contain NUL characters."]
        if errors:
            filters = ", ".join(sorted(self.filters)) or "none"
            raise invalid_fields(errors, f"This route's filters: {filters}.")

    @cached_property
    def body(self) -> Any:
        """The request's JSON body. Raises the errors of `read_body`.

        DRF's `request.data` would treat a chunked body as empty.
        """
        return read_body(self.http_request)

    @cached_property
    def optional_body(self) -> Any:
        """Like `body`, but an empty object if the request has no body."""
        return read_optional_body(self.http_request)

    @property
    def http_request(self) -> HttpRequest:
        return django_request(self.request)

    @property
    def principal(self) -> Principal:
        principal: Principal = self.request.user  # type: ignore[assignment]
        return principal
