"""A scripted model behind OpenAI's and Gemini's APIs. It knows only what each request contains.

It is careless: it invents a key for each call, pays even for a checkout that is completed, and
takes any result that it cannot read for a failed payment.
"""

import json
import re
import secrets
from dataclasses import dataclass, field


@dataclass
class Call:
    name: str
    arguments: dict
    id: str = field(default_factory=lambda: f"call_{secrets.token_hex(6)}")


@dataclass
class Model:
    """`buyer` is its wording of the cart. `results` has the tool results of its latest request."""

    buyer: dict = field(default_factory=lambda: {"email": "ada@example.com"})
    results: list = field(default_factory=list)

    def __call__(self, exchange):
        request = json.loads(exchange.body)
        if exchange.path.endswith("/responses"):
            response = self.responses(request)
        elif exchange.path.endswith("/chat/completions"):
            response = self.chat_completions(request)
        else:
            response = self.gemini(request)
        exchange.reply(200, json.dumps(response).encode())

    def decide(self, prompt, outputs, tools):
        """Return the next call, or the final text."""
        self.results = [sarvex_result(output) or {"unreadable": output} for output in outputs]
        step = self.next_step(re.findall(r"pm_card_\w+", json.dumps(prompt)))
        return step if isinstance(step, str) or step.name in tools else f"I lack {step.name}."

    def next_step(self, tokens):
        key = {"idempotency_key": secrets.token_hex(8)}
        if not self.results:
            return Call("find_products", {"q": "mug"})
        last, tokens = self.results[-1], tokens[len(self.declines) :]
        if "unreadable" in last or ("error" in last and last not in self.declines) or not tokens:
            return f"The payment failed: {json.dumps(last)}"
        if "data" in last:
            line_items = [{"sku": last["data"][0]["sku"], "quantity": 2}]
            return Call("create_checkout", {"line_items": line_items, "buyer": self.buyer, **key})
        if "order" in last:
            return f"I bought {last['order_id']}."
        if "action_url" in last and "amount_total" not in last:
            return f"Approve the payment at {last['action_url']}"
        checkout = self.results[1]
        arguments = {
            "checkout_id": checkout["checkout_id"],
            "payment": {"handler": "stripe", "token": tokens[0]},
            "expected_amount_total": checkout["amount_total"],
        }
        return Call("complete_checkout", arguments | key)

    @property
    def declines(self):
        errors = [result for result in self.results if "error" in result]
        return [result for result in errors if result["error"]["code"] == "payment_declined"]

    def responses(self, request):
        items = request["input"]
        step = self.decide(
            [item for item in items if item.get("role") == "user"],
            [item["output"] for item in items if item.get("type") == "function_call_output"],
            [tool["name"] for tool in request["tools"]],
        )
        if isinstance(step, Call):
            call = {"call_id": step.id, "name": step.name, "arguments": json.dumps(step.arguments)}
            item = {"type": "function_call", **call}
        else:
            text = {"type": "output_text", "text": step, "annotations": []}
            item = {"type": "message", "role": "assistant", "content": [text]}
        return {
            "id": f"resp_{secrets.token_hex(6)}",
            "object": "response",
            "created_at": 0,
            "model": request["model"],
            "status": "completed",
            "output": [{"id": f"item_{secrets.token_hex(6)}", "status": "completed", **item}],
        }

    def chat_completions(self, request):
        messages = request["messages"]
        step = self.decide(
            [message for message in messages if message["role"] == "user"],
            [message["content"] for message in messages if message["role"] == "tool"],
            [tool["function"]["name"] for tool in request["tools"]],
        )
        if isinstance(step, Call):
            function = {"name": step.name, "arguments": json.dumps(step.arguments)}
            message = {"tool_calls": [{"id": step.id, "type": "function", "function": function}]}
        else:
            message = {"content": step}
        reason = "tool_calls" if isinstance(step, Call) else "stop"
        choice = {"index": 0, "finish_reason": reason, "message": {"role": "assistant", **message}}
        return {
            "id": f"chatcmpl_{secrets.token_hex(6)}",
            "object": "chat.completion",
            "created": 0,
            "model": request["model"],
            "choices": [choice],
        }

    def gemini(self, request):
        parts = [part for content in request["contents"] for part in content["parts"]]
        step = self.decide(
            [part["text"] for part in parts if "text" in part],
            [part["functionResponse"]["response"] for part in parts if "functionResponse" in part],
            [each["name"] for tool in request["tools"] for each in tool["functionDeclarations"]],
        )
        if isinstance(step, Call):
            part = {"functionCall": {"name": step.name, "args": step.arguments}}
        else:
            part = {"text": step}
        content = {"role": "model", "parts": [part]}
        return {"candidates": [{"content": content, "finishReason": "STOP"}]}


def sarvex_result(output):
    """Return Sarvex's document from within a framework's wrappers and text, or None."""
    if isinstance(output, str):
        try:
            output, _ = json.JSONDecoder().raw_decode(output, re.search(r"[\[{]|$", output).start())
        except ValueError:
            return None
    if isinstance(output, dict):
        if "next_step" in output:
            return output
        output = list(output.values())
    return (
        next(filter(None, map(sarvex_result, output)), None) if isinstance(output, list) else None
    )
