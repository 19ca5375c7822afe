// Connect to the chat, choose the card for a tool's result, and run the buyer's actions.

const root = document.documentElement;
const [main, view] = [document.querySelector("main"), document.getElementById("view")];
// `draw` and `problem` are functions, so that they follow a change of language.
const state = { draw: null, problem: null, refresh: null, products: [], isBusy: false, hasLeft: false };

function canCallTools() {
  return Boolean(host.capabilities.serverTools);
}

function render() {
  root.lang = locale();
  if (!state.draw) return;
  const focused = document.hasFocus() && view.contains(document.activeElement) && document.activeElement;
  state.scrollLeft = view.querySelector(".tiles")?.scrollLeft ?? state.scrollLeft;
  linesOnScreen.disconnect();
  view.replaceChildren(...state.draw().filter(Boolean));
  view.querySelector(".tiles")?.scrollTo({ left: state.scrollLeft, behavior: "instant" });
  document.getElementById("problem").textContent = state.problem?.() ?? "";
  main.ariaBusy = state.isBusy;
  if (!focused) return;
  const controls = [...view.querySelectorAll("[name]:enabled")];
  const same = controls.find(({ name, value }) => name === focused.name && value === focused.value);
  (same ?? view.querySelector("h1")).focus({ preventScroll: true });
}

/** `watched` has the id and stage of a checkout whose change would make this view wrong. */
function show(draw, watched) {
  Object.assign(state, { draw, watched });
  render();
}

/** Run one action at a time, and ignore clicks meanwhile. */
async function act(action) {
  if (state.isBusy) return;
  Object.assign(state, { isBusy: true, problem: null });
  main.ariaBusy = true;
  try {
    await action();
  } catch (error) {
    const isRefused = [...REFUSALS, "forbidden"].includes(error.code);
    state.problem = () => (isRefused ? t("The shop could not do that. Ask your assistant.") : t("The shop has not confirmed that. Try again in a moment."));
  }
  state.isBusy = false;
  render();
  document.getElementById("news").textContent = view.querySelector(".total")?.innerText ?? "";
}

async function openLink(url) {
  const { isError } = await request("ui/open-link", { url }).catch(() => ({ isError: true }));
  state.hasLeft = !isError;
  if (isError) state.problem = () => t("Open this link in your browser: %(url)s", { url });
}

/** Other errors and cancelled calls do not show what happened to a payment, so claim nothing. */
function showNoResult({ buyer_url }) {
  const message = () => h("p.muted", {}, t("Ask your assistant for the current status."));
  show(() => [header(""), message(), actions(linkButton(t("View details"), buyer_url))]);
}

function noteInput({ arguments: input }) {
  learn({ checkoutId: input?.open_checkout_id });
  state.calledWith = input?.checkout_id;
}

function showResult(result) {
  const content = documentOf(result);
  if (result.isError) return needsBuyer(content) ? showHandOver(content) : showNoResult(content);
  if (content.data) {
    Object.assign(state, { products: groupVariants(content.data), isNear: content.near });
    return showProducts();
  }
  if (content.object === "order") return showOrder(content);
  return content.checkout_id ? showPurchase(content) : showNoResult(content);
}

function applyContext(changes) {
  const { theme, styles, safeAreaInsets } = Object.assign(host.context, changes);
  root.style.colorScheme = root.dataset.theme = theme ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
  for (const [name, value] of Object.entries(styles?.variables ?? {})) root.style.setProperty(name, value ?? "");
  for (const [side, inset] of Object.entries(safeAreaInsets ?? {})) document.body.style.setProperty(`padding-${side}`, `${inset}px`);
  if ("locale" in changes) render();
}

function reportSize() {
  send({ method: "ui/notifications/size-changed", params: { height: Math.ceil(document.body.getBoundingClientRect().height) } });
}

host.listeners
  .set("ui/notifications/tool-input", noteInput)
  .set("ui/notifications/tool-result", (result) => {
    showResult(result);
    recheck(); // a reloaded chat sends its old results again
  })
  .set("ui/notifications/tool-cancelled", () => showNoResult({}))
  .set("ui/notifications/host-context-changed", applyContext);

// The buyer is back from the page, and may have paid.
document.addEventListener("visibilitychange", () => {
  if (document.hidden) return;
  if (state.hasLeft && state.refresh && canCallTools()) act(state.refresh);
  else recheck();
});
new IntersectionObserver((entries) => entries.at(-1).isIntersecting && recheck()).observe(main);

const { hostCapabilities = {}, hostContext = {} } = await request("ui/initialize", {
  protocolVersion: "2026-01-26",
  appInfo: { name: "sarvex-cards", version: "1" },
  appCapabilities: { availableDisplayModes: ["inline"] },
});
host.capabilities = hostCapabilities;
applyContext(hostContext);
learn(hostContext.viewState ?? {});
state.hasCart = Boolean(known.checkoutId);
otherCards?.postMessage(null);
send({ method: "ui/notifications/initialized", params: {} });
new ResizeObserver(reportSize).observe(document.body);
