// JSON-RPC with the chat, as the MCP Apps specification of 2026-01-26 defines it.

const TIMEOUT_MS = 60_000;
const host = { context: {}, capabilities: {}, listeners: new Map() };
const waiting = new Map();
let lastRequestId = 0;

/** The server answered with an error. After any other exception, the outcome is unknown. */
class ToolError extends Error {
  constructor(error = {}) {
    super(error.code);
    this.code = error.code;
  }
}

function send(message) {
  parent.postMessage({ jsonrpc: "2.0", ...message }, "*");
}

function request(method, params) {
  const id = ++lastRequestId;
  return new Promise((resolve, reject) => {
    waiting.set(id, ({ result, error }) => (error ? reject(new Error(error.message)) : resolve(result)));
    setTimeout(reject, TIMEOUT_MS, new Error("The host did not respond."));
    send({ id, method, params });
  }).finally(() => waiting.delete(id));
}

function documentOf(result) {
  const meta = result._meta ?? {};
  return { ...(meta["sarvex/full"] ?? result.structuredContent), ...meta["sarvex/cart"], ...meta["sarvex/order"] };
}

/** `from_card` keeps the server from assuming that the model has seen the result. */
async function callTool(name, input) {
  const result = await request("tools/call", { name, arguments: { ...input, from_card: true } });
  if (result.isError || !result.structuredContent) throw new ToolError(result.structuredContent?.error);
  return documentOf(result);
}

addEventListener("message", ({ source, data: message }) => {
  if (source !== parent || message?.jsonrpc !== "2.0") return;
  const { id, method, params } = message;
  if (!method) waiting.get(id)?.(message);
  else if (id === undefined) host.listeners.get(method)?.(params ?? {});
  else if (["ping", "ui/resource-teardown"].includes(method)) send({ id, result: {} });
  else send({ id, error: { code: -32601, message: "Unknown method." } });
});
