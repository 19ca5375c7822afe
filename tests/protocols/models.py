"""MCP clients that call Sarvex's own tools as language models do."""

import json
import re
from typing import NamedTuple

import jsonschema_rs

from orders.api.mcp.tools import TOOLS
from tests.protocols.mcp import Mcp, result_of
from tests.support.buyers.buyer import EMAIL

INPUT = {tool.name: tool.input_schema for tool in TOOLS}
OUTPUT = {tool.name: jsonschema_rs.Draft202012Validator(tool.output_schema) for tool in TOOLS}
CALL = re.compile(r"\b([a-z]+(?:_[a-z]+)+)\((.*?)\)")
ARGUMENT = re.compile(r"(\w+)(?:=(<.*?>|{.*?}|\[.*?\]))?")


class Call(NamedTuple):
    """An argument's value is JSON, a `<description>`, or "" for one that the model has."""

    tool: str
    arguments: dict[str, str]


def suggested_call(result):
    """Return the call in a result's next step, or None. A step never has two."""
    calls = CALL.findall(result["next_step"])
    assert len(calls) <= 1, result["next_step"]
    return next((Call(tool, dict(ARGUMENT.findall(text))) for tool, text in calls), None)


class Model(Mcp):
    """Checks that each result matches its schema, and advises in terms of tools."""

    def call(self, tool, /, **arguments):
        response = self.send(tool, **arguments)
        result = result_of(response)
        OUTPUT[tool].validate(response.json()["result"]["structuredContent"])
        assert result["next_step"]
        suggested_call(result)
        if "error" in result:
            assert not re.search(r"Idempotency-Key|POST /|pm_card_visa", json.dumps(result))
        return result

    def status(self, key, email=EMAIL):
        return self.call("get_request_status", idempotency_key=key, email=email)


class StrictModel(Model):
    """Sends every advertised property, as in OpenAI's strict mode, with null for the unused."""

    def call(self, tool, /, **arguments):
        arguments = filled(INPUT[tool], arguments, None)
        jsonschema_rs.Draft202012Validator(INPUT[tool]).validate(arguments)
        return super().call(tool, **arguments)


class BlankModel(Model):
    """Sends every advertised property, with blank text in each unused field."""

    def call(self, tool, /, **arguments):
        return super().call(tool, **filled(INPUT[tool], arguments, " "))


def filled(schema, value, filler):
    if "properties" in schema and (value is not None or filler is not None):
        fields = schema["properties"].items()
        return {name: filled(field, (value or {}).get(name), filler) for name, field in fields}
    return filler if value is None else value


def code_of(result):
    return result["error"]["code"]
