"""The Dockerfile and compose.yaml, as far as tests can read them without a container engine."""

from __future__ import annotations

import json
import re

import yaml
from cryptography.fernet import Fernet

from sarvex.dev.servers import CHECKOUT

DOCKERFILE = (CHECKOUT / "Dockerfile").read_text("utf-8").replace("\\\n", "")
COMPOSE_TEXT = (CHECKOUT / "compose.yaml").read_text("utf-8")
COMPOSE = yaml.safe_load(COMPOSE_TEXT)
SERVICES = COMPOSE["services"]
REQUIRED_VARIABLE = re.compile(r"\$\{(\w+):\?[^}]*\}")
# An operator's .env.
DOTENV = {
    "ALLOWED_HOSTS": "sarvex.example.com",
    "SARVEX_URL": "https://sarvex.example.com",
    "SECRET_KEY": "only-for-tests-" + "0123456789abcdef" * 4,
    "SARVEX_ENCRYPTION_KEYS": Fernet.generate_key().decode(),
    "SARVEX_METRICS_TOKEN": "only-for-tests-0123456789",
    "POSTGRES_PASSWORD": "superuser-password",
    "POSTGRES_OWNER_PASSWORD": "owner-password",
    "POSTGRES_APP_PASSWORD": "app-password",
}


def instructions(name: str) -> list[str]:
    return re.findall(rf"^{name} (.*)", DOCKERFILE, re.MULTILINE)


def health_check() -> list[str]:
    [check] = instructions("HEALTHCHECK")
    return json.loads(check.partition(" CMD ")[2])


def environment_of(service: str) -> dict[str, str]:
    """Return what Compose gives a service: `env_file`, overridden by `environment`."""
    inherited = DOTENV if "env_file" in SERVICES[service] else {}
    return inherited | {
        name: REQUIRED_VARIABLE.sub(lambda variable: DOTENV[variable[1]], value)
        for name, value in SERVICES[service].get("environment", {}).items()
    }
