"""Share a client with other processes. Arguments: a scenario, a kind of client, and the URL."""

import asyncio
import gc
import multiprocessing
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from threading import Thread

import httpx
import pytest

from sarvex_sdk import ConfigurationError, SarvexClient

SCENARIO, KIND, URL = sys.argv[1:]
LIMITS = httpx.Limits(keepalive_expiry=None)


def options():
    functions = {
        "http_client": partial(httpx.Client, limits=LIMITS),
        "async_http_client": partial(httpx.AsyncClient, limits=LIMITS),
    }
    instances = {name: function() for name, function in functions.items() if KIND == "instance"}
    return {"default": {}, "function": functions, "instance": instances}[KIND]


def connect(**options):
    return SarvexClient("svx_merchant_1", base_url=URL, merchant="m", deadline=0, **options)


def port(client, order_id="o1"):
    order = client.orders.retrieve(order_id)
    assert order.order_id == order_id
    return order.port


def in_child(action):
    """The child exits normally, so its objects are finalised."""
    if not (pid := os.fork()):
        action()
        gc.collect()
        sys.exit()
    assert os.waitpid(pid, 0)[1] == 0


def assert_parent_is_undisturbed(client, parent):
    # The default client drops a connection that has been idle for five seconds.
    assert port(client) == parent or KIND == "default"


def fork():
    shared = options()
    client = connect(**shared)
    parent = port(client)

    def use(client):
        with client, ThreadPoolExecutor(4) as threads:
            assert parent not in threads.map(partial(port, client), "abcdefgh")

    def use_in_grandchild():
        child = port(client)

        def compare():
            assert port(client) not in (parent, child)

        in_child(compare)

    in_child(lambda: use(client))
    in_child(lambda: use(connect(**shared)))
    in_child(use_in_grandchild)
    in_child(client.close)
    assert_parent_is_undisturbed(client, parent)


def fork_before_the_first_call():
    transport = httpx.HTTPTransport(limits=LIMITS)
    shared = httpx.Client(transport=transport)
    parent = shared.get(f"{URL}/merchants/m/orders/o1").json()["port"]
    given = shared if KIND == "instance" else partial(httpx.Client, transport=transport)

    def compare():
        assert parent != port(connect(http_client=given)) == port(connect(http_client=given))

    in_child(compare)
    assert port(connect(http_client=given)) == parent


def fork_during_a_call():
    client, ports = connect(**options()), []
    thread = Thread(target=lambda: ports.append(port(client, "held")))
    thread.start()
    idle = port(client, "arrived")

    def use():
        with client:
            assert port(client) != idle

    in_child(use)
    port(client, "release")
    thread.join()
    assert ports


def pools():
    client = connect(**options())
    parent, ids = port(client), [f"o{number}" for number in range(24)]
    for method in ("fork", "forkserver"):
        with multiprocessing.get_context(method).Pool(2) as pool:
            orders = pool.map_async(client.orders.retrieve, ids).get(20)
        assert [order.order_id for order in orders] == ids
        assert parent not in [order.port for order in orders]
    assert_parent_is_undisturbed(client, parent)


def fork_with_an_event_loop():
    client, loop = connect(**options()), asyncio.new_event_loop()
    retrieve = partial(client.orders.retrieve_async, "o1")
    parent = loop.run_until_complete(retrieve()).port

    async def use():
        async with client:
            if KIND == "instance":
                with pytest.raises(ConfigurationError, match="async_http_client"):
                    await retrieve()
            else:
                assert (await retrieve()).port != parent

    def run(coroutine_runner):
        coroutine_runner(use())
        os._exit(0)  # or asyncio itself would unregister the parent's sockets

    in_child(lambda: run(asyncio.run))
    if "127.0.0.1" in URL:  # an inherited loop has no thread to look up a name
        in_child(lambda: run(loop.run_until_complete))
    assert loop.run_until_complete(retrieve()).port == parent or KIND == "default"


def interrupt():
    client = connect(**options())
    port(client)

    def send_signal():
        port(connect(), "arrived")
        os.kill(os.getpid(), signal.SIGALRM)

    signal.signal(signal.SIGALRM, signal.default_int_handler)
    with pytest.raises(KeyboardInterrupt):  # noqa: PT012
        Thread(target=send_signal).start()
        port(client, "held")
    port(client, "release")
    port(client)


if __name__ == "__main__":
    globals()[SCENARIO]()
