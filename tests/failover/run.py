"""One failover run: start everything, inject the faults and collect the records."""

from __future__ import annotations

import json
import time
from contextlib import ExitStack
from pathlib import Path
from threading import Event, Thread

from orders.sandbox.client import SandboxControl
from orders.sandbox.request_log import MAX_LOGGED_REQUESTS
from sarvex.dev import servers
from sarvex.dev.console import print_status
from tests.failover.cluster import Cluster, Leader
from tests.failover.faults import CUT_NODE, Faults
from tests.failover.nodes import MERCHANT, NODES, STRIPE_WEBHOOK_SECRET, Nodes
from tests.failover.profiles import Profile
from tests.failover.records import Audit, Document, Fault, Records, in_flight, read_charges
from tests.failover.rig import HOST, Rig, uninterrupted
from tests.failover.traffic import Traffic, webhook_receiver

PROGRESS_INTERVAL = 10.0  # seconds
# Longer than a webhook's lease. Whatever is missing after it fails a check.
DELIVERY_TIMEOUT = 90.0


class Run:
    def __init__(self, home: Path, profile: Profile) -> None:
        self._started_at = time.monotonic()
        self._profile = profile
        self._rig = Rig(home)
        self._cluster = Cluster(self._rig)
        self._nodes = Nodes(self._rig, self._cluster, profile.settings)

    def perform(self) -> Records:
        """Return the records. Every process has ended by then, also after an error."""
        with ExitStack() as stack:
            stack.callback(self._stop)
            redis_url = servers.start(self._rig.home, kept=False, database=False).redis_url
            traffic = self._start(redis_url)
            stack.callback(traffic.stop)
            webhooks = stack.enter_context(webhook_receiver(self._rig.port("receiver")))
            self._subscribe(traffic)
            traffic.prepare_carts()
            stack.callback(self._show_progress(traffic).set)
            faults = self._inject_faults(traffic, redis_url)
            return self._collect(traffic, faults, webhooks)

    def _start(self, redis_url: str) -> Traffic:
        cluster, nodes, profile = self._cluster, self._nodes, self._profile
        self._log("starting etcd and three PostgreSQL nodes")
        cluster.start()
        nodes.start_sandbox()
        leader = cluster.wait_until_healthy()
        self._log(f"the primary is {leader}; migrating")
        cluster.create_database(leader, profile.schema)
        keys = json.loads(nodes.administer(leader, "prepare"))
        self._log("starting two Sarvex nodes")
        for node in NODES:
            nodes.start(node, profile.processes, redis_url)
        nodes.wait_until_ready()
        return Traffic([nodes.port(node) for node in NODES], keys, buyers=profile.buyers)

    def _subscribe(self, traffic: Traffic) -> None:
        traffic.add_endpoint(f"http://{HOST}:{self._rig.port('receiver')}/")
        traffic.start_polling()
        SandboxControl(self._nodes.sandbox_url).register_webhook(
            f"http://{HOST}:{self._nodes.port(CUT_NODE)}/handlers/stripe/{MERCHANT}/events",
            STRIPE_WEBHOOK_SECRET,
            events=["payment_intent.succeeded"],
        )

    def _inject_faults(self, traffic: Traffic, redis_url: str) -> list[Fault]:
        """Give each fault a quarter of the purchases, and inject it once they are under way."""
        rig, profile, injected = self._rig, self._profile, []
        faults = Faults(rig, profile, self._cluster, self._nodes, traffic, redis_url)
        # The killed primary rejoins during the two faults that do not need it.
        steps = (faults.kill_primary, faults.cut_off_node, faults.wipe_redis, faults.freeze_primary)
        for number, step in enumerate(steps):
            if step == faults.freeze_primary:
                self._cluster.wait_until_healthy()
            share = len(range(number, profile.purchases, len(steps)))
            under_way = traffic.queued + share // 4
            traffic.queue(share, pause=profile.pause)
            rig.wait_for("purchases", lambda n=under_way: len(traffic.purchases) >= n)
            fault = step()
            injected.append(fault)
            successor = f"; the primary is {fault.after}" if fault.after else ""
            self._log(
                f"{fault.name}: {in_flight(traffic.purchases, fault.injected_at)} purchases in"
                f" flight, service back in {fault.outage:.1f} s{successor}"
            )
        return injected

    def _collect(self, traffic: Traffic, faults: list[Fault], webhooks: list[Document]) -> Records:
        rig = self._rig
        rig.wait_for("the last purchases", lambda: traffic.ended == traffic.queued)
        self._log("all purchases have ended; waiting for the former primary to rejoin")
        leader = self._cluster.wait_until_healthy()
        self._log("replaying every purchase, and reading the records")
        traffic.replay_all()
        audit = Audit(**json.loads(self._nodes.administer(leader, "audit")))
        orders = traffic.read_orders()
        events = self._wait_for_events(traffic, leader, webhooks, orders=len(orders))
        rig.require_running()
        self._nodes.require_schedulers()
        return Records(
            purchases=traffic.purchases,
            faults=faults,
            charges=read_charges(self._nodes.journal),
            charge_requests=SandboxControl(self._nodes.sandbox_url).requests(
                kind="charge", limit=MAX_LOGGED_REQUESTS
            ),
            orders=orders,
            polled_events=list(traffic.polled_events),
            final_events=events,
            webhooks=list(webhooks),
            audit=audit,
            counts=traffic.read_counts(),
            server_errors=traffic.server_errors,
        )

    def _wait_for_events(
        self, traffic: Traffic, leader: Leader, webhooks: list[Document], *, orders: int
    ) -> list[Document]:
        """Return all events, once the poller and the receiver have caught up or time is up."""
        deadline = time.monotonic() + DELIVERY_TIMEOUT
        if self._profile.expires_leases:
            with self._cluster.connect(leader) as connection:
                connection.execute(
                    "UPDATE orders_webhookdelivery SET lease_until = now()"
                    " WHERE lease_until > now()"
                )
        while True:
            events = traffic.read_events()
            created = sum(event["type"] == "sync.order.created" for event in events)
            delivered = len({event["id"] for event in list(webhooks)})
            has_caught_up = min(delivered, len(traffic.polled_events)) >= len(events)
            if (created >= orders and has_caught_up) or time.monotonic() > deadline:
                return events
            self._rig.hold(1)

    def _show_progress(self, traffic: Traffic) -> Event:
        done = Event()

        def show() -> None:
            while not done.wait(PROGRESS_INTERVAL):
                waiting = len(traffic.purchases) - traffic.ended
                self._log(f"{traffic.ended} purchases ended, {waiting} in flight")

        Thread(target=show, daemon=True).start()
        return done

    def _stop(self) -> None:
        with uninterrupted():
            servers.stop(self._rig.home)
            self._rig.stop()
        self._log("stopped")

    def _log(self, line: str) -> None:
        print_status(f"{time.monotonic() - self._started_at:5.0f} s  {line}")
