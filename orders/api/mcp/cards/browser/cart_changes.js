// Keep one cart for all of a chat's cards, and tell the model about it.

// Errors that a retry of the same call would only repeat.
const REFUSALS = ["invalid_request", "not_found"];
// `creation` has the arguments of a create_checkout whose result has not arrived.
const known = { checkoutId: "", creation: null, createdWith: "" };
const otherCards = openChannel();
// The quantity that an unanswered "Add to cart" asked for, by SKU. Its retry asks for the same.
const unconfirmed = new Map();

function randomHex() {
  return [...crypto.getRandomValues(new Uint8Array(24))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** An empty message asks the other cards what they know. Some sandboxes forbid the channel. */
function openChannel() {
  const onmessage = ({ data }) => {
    if (!data) otherCards.postMessage(known);
    else if (!data.shown) learn(data);
    else if (data.shown.id === state.watched?.id && data.shown.stage !== state.watched.stage) recheck();
  };
  try {
    // A channel reaches every tab, and another tab has another chat.
    const tab = (sessionStorage.sarvexTab ??= randomHex());
    return Object.assign(new BroadcastChannel(`${config.channel}/${tab}`), { onmessage });
  } catch {
    return null;
  }
}

/** Merge what the model, another card or an earlier view knows. Newer ids sort later. */
function learn({ checkoutId, creation, createdWith }) {
  if (/^cs_[0-9a-f]{32}/.test(checkoutId) && checkoutId > known.checkoutId) known.checkoutId = checkoutId;
  known.creation ??= creation;
  if (createdWith && known.creation?.idempotency_key === createdWith) Object.assign(known, { creation: null, createdWith });
}

function remember(facts) {
  learn(facts);
  otherCards?.postMessage(known);
  if (host.capabilities.viewState) request("ui/set-view-state", { state: known }).catch(() => {});
}

/** Return "open", "ordered", "closed", or "unknown" while a payment may have succeeded. */
function stageOf(cart) {
  if (cart.payment_unconfirmed) return "unknown";
  return { open: "open", completed: "ordered", canceled: "closed", expired: "closed" }[cart.status] ?? "unknown";
}

/** Each message replaces the card's last one, so it has the whole state. */
function tellModel(change, cart) {
  const { checkout_id, status, order_id, currency, amount_total, prices, messages, buyer_url, next_step } = cart;
  const summary = { checkout_id, status, order_id, currency, amount_total, prices, messages, buyer_url, next_step };
  const advice = "Use this checkout and create no other. Send its id to find_products as `open_checkout_id`. A click is not consent to pay. Call get_checkout before you pay.";
  const text = [change, stageOf(cart) === "open" && advice, JSON.stringify(summary)].filter(Boolean).join(" ");
  request("ui/update-model-context", { content: [{ type: "text", text }], structuredContent: summary }).catch(() => {});
}

async function report(change, cart) {
  tellModel(change, cart);
  await showPurchase(cart);
}

function readCart(id) {
  return callTool("get_checkout", { checkout_id: id });
}

async function refreshCart(id) {
  await report("The buyer's card shows this checkout.", await readCart(id));
}

async function finishCreation() {
  const createdWith = known.creation.idempotency_key;
  try {
    const cart = await callTool("create_checkout", known.creation);
    known.checkoutId = cart.checkout_id;
    remember({ createdWith });
    tellModel("The buyer started a cart in a card.", cart);
    return cart;
  } catch (error) {
    if (REFUSALS.includes(error.code)) remember({ createdWith });
    throw error;
  }
}

function createCart(sku) {
  const idempotency_key = `sarvex_card_secret_${randomHex()}`;
  remember({ creation: { line_items: [{ sku, quantity: 1 }], locale: host.context.locale ?? null, idempotency_key } });
  return finishCreation();
}

/** Return the cart to add to, or null if the server has shown that there is none. */
async function currentCart() {
  try {
    const cart = known.creation ? await finishCreation() : known.checkoutId && (await readCart(known.checkoutId));
    const isUsable = cart && (stageOf(cart) === "unknown" || isChangeable(cart));
    return isUsable ? cart : null;
  } catch (error) {
    if (REFUSALS.includes(error.code)) return null;
    throw error;
  }
}

function isChangeable(cart) {
  return stageOf(cart) === "open" && "version" in cart;
}

function quantityIn(cart, sku) {
  return cart?.line_items.find((item) => item.sku === sku)?.quantity ?? 0;
}

/** `cart` must be fresh, because an update replaces all its items. */
async function withQuantity(cart, sku, quantity) {
  if (quantityIn(cart, sku) === quantity) return cart;
  const quantities = new Map(cart.line_items.map((item) => [item.sku, item.quantity])).set(sku, quantity);
  const line_items = [...quantities].map(([sku, quantity]) => ({ sku, quantity })).filter((item) => item.quantity);
  const { checkout_id } = cart;
  tellModel("The buyer is changing this cart in a card. Call get_checkout before you rely on it.", cart);
  return line_items.length ? callTool("update_checkout", { checkout_id, line_items }) : callTool("cancel_checkout", { checkout_id });
}

function refuseChange(cart) {
  state.problem = () => t("This cart cannot be changed now.");
  return report("The buyer could not change this checkout in a card.", cart);
}

async function addToCart(sku) {
  const cart = await currentCart();
  if (cart && !isChangeable(cart)) return refuseChange(cart);
  const before = quantityIn(cart, sku);
  const quantity = unconfirmed.get(sku) === before ? before : before + 1;
  unconfirmed.set(sku, quantity);
  const changed = await (cart ? withQuantity(cart, sku, quantity) : createCart(sku));
  unconfirmed.clear();
  await report(`The buyer added SKU ${JSON.stringify(sku)} to the cart in a card.`, changed);
}

async function setQuantity(id, sku, quantity) {
  const cart = await readCart(id);
  if (!isChangeable(cart)) return refuseChange(cart);
  const change = `The buyer set the quantity of SKU ${JSON.stringify(sku)} to ${quantity} in a card.`;
  await report(change, await withQuantity(cart, sku, quantity));
}
