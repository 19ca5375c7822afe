"""`SarvexClient` and its methods. Each has a twin for async code, whose name ends in `_async`."""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass
from inspect import Signature, signature
from typing import Any, Concatenate, Self, Unpack

import httpx

from sarvex_sdk import params as p
from sarvex_sdk.actions import OPTIONAL_REFERENCE, Payment, key_for, post, require_first_use
from sarvex_sdk.connections import Connections
from sarvex_sdk.objects import Checkout, Operation, Order, SarvexObject
from sarvex_sdk.retries import Call, Flow
from sarvex_sdk.transport import Job, Transport

PAGE_SIZE = 100


def both[S: "Service", **P, T](
    flow: Callable[Concatenate[S, Call, P], Flow[T]],
) -> tuple[Callable[Concatenate[S, P], T], Callable[Concatenate[S, P], Coroutine[Any, Any, T]]]:
    """Turn a flow into a blocking method and an async one."""

    def job(service: S, args: Any, kwargs: Any) -> Job[T]:
        args, kwargs = deepcopy((args, kwargs))  # `resume` must send the same values
        return Job(service.transport, lambda call: flow(service, call, *args, **kwargs))

    def run(service: S, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return job(service, args, kwargs).run()

    async def run_async(service: S, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await job(service, args, kwargs).run_async()

    service, _call, *parameters = signature(flow).parameters.values()
    for method, suffix in ((run, ""), (run_async, "_async")):  # for pickle, `help` and mocks
        method.__name__, method.__doc__ = flow.__name__.lstrip("_") + suffix, flow.__doc__
        vars(method)["__signature__"] = Signature([service, *parameters])
    return run, run_async


@dataclass
class Listing[T]:
    """A list for `for` or `async for`. It fetches pages as needed, up to `limit` rows in all."""

    transport: Transport
    path: str
    filters: dict[str, Any]
    limit: int | None

    def __iter__(self) -> Iterator[T]:
        job, seen = self._page(None, 0), 0
        while job:
            page = job.run()
            yield from page.data
            seen += len(page.data)
            job = page.next_cursor and self._page(page.next_cursor, seen)

    async def __aiter__(self) -> AsyncIterator[T]:
        job, seen = self._page(None, 0), 0
        while job:
            page = await job.run_async()
            for row in page.data:
                yield row
            seen += len(page.data)
            job = page.next_cursor and self._page(page.next_cursor, seen)

    def _page(self, cursor: str | None, seen: int) -> Job[Any] | None:
        size = PAGE_SIZE if self.limit is None else min(PAGE_SIZE, self.limit - seen)
        query = self.filters | {"limit": size} | ({"cursor": cursor} if cursor else {})
        return Job(self.transport, lambda call: call.get(self.path, query)) if size > 0 else None


class Service:
    def __init__(self, transport: Transport, root: str) -> None:
        self.transport, self.root = transport, root

    def _path(self, path: str) -> str:
        if "?" in path or "#" in path:  # httpx would drop the rest of the path
            raise ValueError("Pass filters as parameters, and percent-encode ? and # in a path.")
        return (path if path.startswith("/") else f"{self.root}/{path}").rstrip("/")

    def _post(
        self,
        call: Call,
        path: str,
        reference: str | None,
        params: Mapping[str, Any] | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Flow[Any]:
        path = self._path(path)
        if reference is None and OPTIONAL_REFERENCE.fullmatch(httpx.URL(f"//sarvex{path}").path):
            if "Idempotency-Key" in httpx.Headers(headers):  # a rerun would not send it
                raise ValueError("Pass a reference instead of an Idempotency-Key.")
            reference = call.id
        key = key_for(reference, path.removeprefix(self.root).lstrip("/"))
        return (yield from post(call, path, params, root=self.root, key=key, headers=headers)).body


def _id(value: str) -> str:
    if not isinstance(value, str) or not re.fullmatch(r"[\w-]+", value, re.ASCII):
        raise ValueError(f"Expected an ID, not {value!r}.")
    return value


class Checkouts(Service):
    def _create(
        self, call: Call, *, reference: str | None = None, **params: Unpack[p.CreateCheckout]
    ) -> Flow[Checkout]:
        """Open a checkout, or return the one that this reference opened."""
        checkout = yield from self._post(call, "/checkout", reference, params)
        if self.root != f"/merchants/{checkout.merchant_id}":
            raise ValueError(f"The API key is for the merchant {checkout.merchant_id!r}.")
        key = key_for(reference or call.id, "checkout")
        yield from require_first_use(call, self.root, key, checkout.id)
        return checkout

    def _retrieve(self, call: Call, checkout_id: str) -> Flow[Checkout]:
        return call.get(f"/checkout/{_id(checkout_id)}")

    def _update(
        self,
        call: Call,
        checkout_id: str,
        *,
        reference: str | None = None,
        **params: Unpack[p.UpdateCheckout],
    ) -> Flow[Checkout]:
        """Change a checkout that the store prices. A reference makes only one change."""
        return self._post(call, f"/checkout/{_id(checkout_id)}", reference, params)

    def _pay(
        self, call: Call, checkout: Checkout | str, *, reference: str, **params: Unpack[p.Pay]
    ) -> Flow[Order]:
        """Pay a checkout once, and return its order. A `Checkout` is paid only at its total."""
        if not isinstance(checkout, str):
            params.setdefault("expected_amount_total", checkout["amount_total"])
        checkout_id = _id(checkout if isinstance(checkout, str) else checkout["id"])
        return Payment(
            call=call, root=self.root, checkout_id=checkout_id, reference=reference, params=params
        ).order()

    def _cancel(self, call: Call, checkout_id: str) -> Flow[Checkout]:
        return (yield from call.send("POST", f"/checkout/{_id(checkout_id)}/cancel")).body

    create, create_async = both(_create)
    retrieve, retrieve_async = both(_retrieve)
    update, update_async = both(_update)
    pay, pay_async = both(_pay)
    cancel, cancel_async = both(_cancel)


class Orders(Service):
    def _retrieve(self, call: Call, order_id: str) -> Flow[Order]:
        return call.get(f"{self.root}/orders/{_id(order_id)}")

    def _capture(
        self, call: Call, order_id: str, *, reference: str, **params: Unpack[p.Capture]
    ) -> Flow[Operation]:
        """Capture an authorisation. With `amount` or `line_items`, release the rest."""
        return self._post(call, f"orders/{_id(order_id)}/capture", reference, params)

    def _void(self, call: Call, order_id: str, *, reference: str) -> Flow[Operation]:
        return self._post(call, f"orders/{_id(order_id)}/void", reference)

    def _refund(
        self, call: Call, order_id: str, *, reference: str, **params: Unpack[p.Refund]
    ) -> Flow[Operation]:
        """Refund an amount, items, or all that is left. Each refund needs its own reference."""
        return self._post(call, f"orders/{_id(order_id)}/refund", reference, params)

    def _ship(
        self, call: Call, order_id: str, *, reference: str, **params: Unpack[p.Ship]
    ) -> Flow[Order]:
        """Add a parcel. Each parcel needs its own reference."""
        return self._post(call, f"orders/{_id(order_id)}/ship", reference, params)

    def _update_shipping(
        self, call: Call, order_id: str, *, reference: str, **params: Unpack[p.UpdateShipping]
    ) -> Flow[Order]:
        return self._post(call, f"orders/{_id(order_id)}/shipping", reference, params)

    retrieve, retrieve_async = both(_retrieve)
    capture, capture_async = both(_capture)
    void, void_async = both(_void)
    refund, refund_async = both(_refund)
    ship, ship_async = both(_ship)
    update_shipping, update_shipping_async = both(_update_shipping)

    def list(self, *, limit: int | None = None, **filters: Any) -> Listing[Order]:
        return Listing(self.transport, f"{self.root}/orders", filters, limit)


class SarvexClient(Service):
    """A merchant's REST API. A call retries for up to `deadline` seconds."""

    def __init__(
        self,
        api_key: str,
        *,
        base_url: str,
        merchant: str,
        deadline: float = 120,
        http_client: httpx.Client | Callable[[], httpx.Client] | None = None,
        async_http_client: httpx.AsyncClient | Callable[[], httpx.AsyncClient] | None = None,
    ) -> None:
        if not re.fullmatch(r"\s*[!-~]+\s*", api_key or ""):
            raise ValueError("api_key must be a Sarvex API key, such as svx_merchant_….")
        if not re.match(r"https?://[^/]", base_url):
            raise ValueError("base_url must be Sarvex's URL, such as https://pay.example.com.")
        transport = Transport(
            base_url=base_url.rstrip("/"),
            api_key=api_key.strip(),
            deadline=deadline,
            connections=Connections(http_client or httpx.Client),
            async_connections=Connections(async_http_client or httpx.AsyncClient),
        )
        transport.connections.client()  # a user's client may connect before a fork, without a call
        super().__init__(transport, f"/merchants/{_id(merchant)}")
        self.checkouts, self.orders = Checkouts(transport, self.root), Orders(transport, self.root)

    def _request(
        self,
        call: Call,
        method: str,
        path: str,
        params: Mapping[str, Any] | None = None,
        *,
        reference: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Flow[Any]:
        """Call any route. A path without a leading slash is below `/merchants/{merchant}/`.

        A POST needs a reference if its route requires an idempotency key.
        """
        if method.upper() == "POST":
            return (yield from self._post(call, path, reference, params, headers))
        return (yield from call.send(method.upper(), self._path(path), params, headers)).body

    request, request_async = both(_request)

    def list(self, path: str, *, limit: int | None = None, **filters: Any) -> Listing[SarvexObject]:
        """Page through any list, such as `products`, `operations` or `events`."""
        return Listing(self.transport, self._path(path), filters, limit)

    def close(self) -> None:
        if client := self.transport.connections.release():
            client.close()

    async def close_async(self) -> None:
        self.close()
        if client := self.transport.async_connections.release(asyncio.get_running_loop()):
            await client.aclose()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close_async()
