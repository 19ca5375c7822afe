"""Measure rows in a process that has one size's database."""

from __future__ import annotations

import gc
import time
import tracemalloc
from collections.abc import Callable
from functools import partial
from string import Formatter
from typing import Any
from unittest.mock import patch
from urllib.parse import quote

import psycopg
from django.db import connection

from sarvex.dev.bench.features import jobs
from sarvex.dev.bench.features.callers import PROFILE_URL, Caller
from sarvex.dev.bench.features.rows import LIST, PLACEHOLDER, Row
from sarvex.dev.bench.features.shop import API, Shop
from sarvex.dev.bench.sizes import Volume
from sarvex.dev.bench.stack import Process

ENOUGH = 2.0  # seconds of CPU, after which a row is not repeated


class Bench:
    def __init__(self, volume: Volume, postgres: Process) -> None:
        self.shop, self.postgres, self.queries = Shop(volume), postgres, 0
        self._create("before_purchases")
        self.shop.add_purchases()
        self._create("after_purchases")
        jobs.catch_up(self.shop)
        with connection.cursor() as cursor:
            cursor.execute("SET statement_timeout = 0")
            cursor.execute("VACUUM ANALYZE")
            cursor.execute("RESET statement_timeout")
        gc.freeze()

    def cost(self, row: Row, repeats: int) -> tuple[float, int]:
        """Keep the cheapest run, because the first fills caches and noise only adds time."""
        runs = [self._timed(self._prepare(row))]
        while len(runs) < repeats and runs[-1][0] < ENOUGH:
            runs.append(self._timed(self._prepare(row)))
        return min(seconds for seconds, _ in runs), min(queries for _, queries in runs)

    def memory(self, row: Row) -> tuple[int, bool]:
        """Return the peak of Python's allocations in bytes, and whether the response is a page."""
        send = self._prepare(row)
        tracemalloc.start()
        try:
            response, (_, peak) = send(), tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
        return peak, row.kind != "JOB" and "html" in response["Content-Type"]

    def _timed(self, send: Callable[[], Any]) -> tuple[float, int]:
        """Return the CPU seconds and the queries. Compiled queries bypass Django's counter."""
        execute, self.queries = psycopg.Cursor.execute, 0

        def counted(*arguments: Any, **options: Any) -> Any:
            self.queries += 1
            return execute(*arguments, **options)

        with patch.object(psycopg.Cursor, "execute", counted):
            before = self.postgres.cpu() + time.process_time()
            send()
            return time.process_time() + self.postgres.cpu() - before, self.queries

    def _prepare(self, row: Row) -> Callable[[], Any]:
        """Create the row's objects, and return the function to measure."""
        shop, body = self.shop, self._filled(row.body)
        path = PLACEHOLDER.sub(lambda name: quote(str(self._filled(name[0]))), row.target)
        caller = self._caller(path, row.note)
        match row.kind:
            case "GET":
                return partial(caller.get, path, note=row.note)
            case "POST" if caller in (shop.manager, shop.staff):
                return partial(caller.submit, path, body)
            case "POST":
                return partial(caller.post, path, body)
            case "FORM":
                return caller.fill_in(path, body)
            case "MCP":
                return partial(caller.call, f"{API}/mcp", row.target, body)
            case "UCP":
                meta = {"ucp-agent": {"profile": PROFILE_URL}, "idempotency-key": shop.new_key}
                return partial(caller.call, "/ucp/mcp", row.target, body | {"meta": meta})
        return jobs.prepare(shop, row.target)

    def _caller(self, path: str, note: str) -> Caller:
        shop = self.shop
        callers = {"orders": shop.manager, "admin": shop.staff, "merchants": shop.api}
        callers |= {"account": shop.buyer, "assistant": shop.assistant, "anonymous": Caller()}
        return callers.get(note) or callers.get(path[1:].partition("/")[0], shop.agent)

    def _create(self, stage: str) -> None:
        for name, body in LIST["objects"][stage].items():
            target, fields = body["at"], {key: body[key] for key in body.keys() - {"at"}}
            self.shop.created[name] = self._prepare(Row("POST", API + target, body=fields))().json()

    def _filled(self, value: Any) -> Any:
        """Replace each `"{name}"` with that attribute of the shop."""
        if isinstance(value, dict):
            return {key: self._filled(each) for key, each in value.items()}
        if isinstance(value, list):
            return list(map(self._filled, value))
        if isinstance(value, str) and (match := PLACEHOLDER.fullmatch(value)):
            return Formatter().get_field(f"0.{match[1]}", [self.shop], {})[0]
        return value
