"""The deadline-aware connections of `connections.py`, for handlers that use `requests`."""

from __future__ import annotations

from contextlib import AbstractContextManager
from datetime import timedelta
from typing import Any

import requests
from requests.adapters import HTTPAdapter

from orders.handlers.connections import POOLS, send_deadline, socket_options


def deadline(seconds: float) -> AbstractContextManager[None]:
    """Like `send_deadline`, in seconds."""
    return send_deadline(timedelta(seconds=seconds))


class DeadlineAdapter(HTTPAdapter):
    """An adapter that starts no request after the thread's deadline."""

    def init_poolmanager(self, *args: Any, **kwargs: Any) -> None:
        super().init_poolmanager(*args, socket_options=socket_options(), **kwargs)
        self.poolmanager.pool_classes_by_scheme = POOLS

    def proxy_manager_for(self, proxy: str, **kwargs: Any) -> Any:
        if proxy.lower().startswith("socks"):  # SOCKS needs its own connection classes
            return super().proxy_manager_for(proxy, **kwargs)
        manager = super().proxy_manager_for(proxy, socket_options=socket_options(), **kwargs)
        manager.pool_classes_by_scheme = POOLS
        return manager


def session_for(url: str) -> requests.Session:
    """Return a session for a provider's URL. It ignores `.netrc`, which could replace the key."""
    session = requests.Session()
    session.trust_env = False
    session.proxies = requests.utils.get_environ_proxies(url)
    session.mount("http://", DeadlineAdapter())
    session.mount("https://", DeadlineAdapter())
    return session
