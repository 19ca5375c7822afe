"""Webhooks may be sent only to public addresses, never to a private network."""

from __future__ import annotations

import socket

import pytest
from django.conf import settings

from orders.outbound.address_guard import AddressRejected, checked_url, is_public
from orders.webhooks.post import post


@pytest.fixture(autouse=True)
def production(monkeypatch: pytest.MonkeyPatch) -> None:
    """Forbid private addresses, as in production."""
    monkeypatch.setattr(settings, "SARVEX_WEBHOOK_ALLOW_PRIVATE", False)


class TestCheckedUrl:
    @pytest.mark.parametrize(
        "url",
        [
            "https://shop.example/webhooks",
            "https://shop.example:8443/webhooks?shop=1",
            "https://SHOP.example",
            "https://93.184.215.14/",
            "https://[2606:2800:21f:cb07:6820:80da:af6b:8b2c]/",
        ],
    )
    def test_accepts_a_public_https_url(self, url: str) -> None:
        checked_url(url)

    @pytest.mark.parametrize(
        "url",
        [
            "",
            "shop",
            "shop.example/webhooks",
            "https://",
            "http://shop.example/",
            "ftp://shop.example/",
            "https://shop..example/",
            f"https://{'a' * 64}.example/",
            "https://shop.example:22/",
            "https://shop.example:0/",
            "https://anna:secret@shop.example/",
            "https://shop.example/#there",
            "https://shop.example/ HTTP/1.1",
            "https://shop.example/\r\nHost: other",
            "https://localhost/",
            "https://shop.localhost./",
            "https://127.0.0.1/",
            "https://127.1/",
            "https://0x7f000001/",
            "https://2130706433/",
            "https://0/",
            "https://[::1]/",
            "https://[::ffff:10.0.0.1]/",
            "https://169.254.169.254/latest/meta-data/",
        ],
    )
    def test_rejects_an_invalid_or_private_url(self, url: str) -> None:
        with pytest.raises(AddressRejected):
            checked_url(url)


class TestIsPublic:
    @pytest.mark.parametrize(
        "address",
        ["8.8.8.8", "2001:4860:4860::8888", "64:ff9b::808:808", "::ffff:8.8.8.8", "2002:808:808::"],
    )
    def test_accepts_a_public_address(self, address: str) -> None:
        assert is_public(address)

    @pytest.mark.parametrize(
        "address",
        [
            "0.0.0.0",  # noqa: S104
            "10.1.2.3",
            "100.64.0.1",  # behind a provider's NAT, and Alibaba's metadata
            "127.0.0.1",
            "168.63.129.16",  # Azure's host
            "169.254.169.254",  # metadata
            "172.16.0.1",
            "192.0.0.192",  # Oracle's metadata
            "192.168.0.1",
            "198.18.0.1",
            "203.0.113.1",
            "224.0.0.1",
            "240.0.0.1",
            "255.255.255.255",
            "::",
            "::1",
            "::7f00:1",
            "::ffff:127.0.0.1",
            "::ffff:169.254.169.254",
            "64:ff9b::a00:1",  # 10.0.0.1 behind a gateway
            "64:ff9b:1::a00:1",
            "2001:db8::1",
            "2002:7f00:1::",  # 127.0.0.1 by 6to4
            "2001:0:4136:e378:8000:63bf:f5ff:fffe",  # 10.0.0.1 by Teredo
            "fc00::1",
            "fd00:ec2::254",  # metadata
            "fe80::1",
            "fe80::1%eth0",
            "fec0::1",
            "ff02::1",
        ],
    )
    def test_rejects_a_private_or_reserved_address(self, address: str) -> None:
        assert not is_public(address)


class TestHostName:
    def test_is_rejected_at_send_time_if_it_resolves_to_a_private_address(self) -> None:
        """Assumes that the local host name does not resolve to a public address."""
        url = f"https://{socket.gethostname()}/webhooks"
        checked_url(url)

        outcome = post(url, b"{}", {})

        assert outcome.status is None
        assert outcome.error == "The URL is not allowed. Must not point to a private network."

    def test_is_rejected_if_any_of_its_addresses_is_private(
        self, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        def look_up(*_: object, **__: object) -> list[tuple[object, ...]]:
            return [(0, 0, 0, "", (address, 443)) for address in ("8.8.8.8", "10.0.0.1")]

        monkeypatch.setattr(socket, "getaddrinfo", look_up)

        assert "private network" in post("https://shop.example/", b"{}", {}).error
