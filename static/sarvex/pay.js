// @ts-check
// Get a token from the handler's module and post it. The server decides every outcome.

import { readBilling, showBilling } from "./billing.js";
import { applyDraft, recordDraft } from "./draft.js";
import { hasUnappliedCode, hasUnsavedAddress, isPriced, resendContact, showAddressFields, submitCode, submitDetails } from "./order_changes.js";
import { pendingUpdates, update } from "./updates.js";

const LOAD_MS = 30_000;
const STEP_MS = 45_000;
const ATTEMPT_MS = 100_000;

const byId = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const input = (/** @type {string} */ id) => /** @type {HTMLInputElement | null} */ (byId(id));
const json = (/** @type {string} */ id) => JSON.parse(byId(id).textContent ?? "");

const words = /** @type {Record<string, string>} */ (byId("words").dataset);
const { notSent: NOT_SENT, waiting: WAITING, notLoaded: NOT_LOADED, unknown: UNKNOWN } = words;

const form = /** @type {HTMLFormElement} */ (byId("pay"));
const button = /** @type {HTMLButtonElement} */ (byId("submit-payment"));
const neededFields = () => form.dataset.module && `${form.dataset.handler} ${form.dataset.module}`;
const payerNotice = () => document.querySelector("#payment > .notice");
const shownTerms = () => [byId("prices"), byId("terms"), payerNotice()].map((part) => part?.textContent).join();

// The page's content security policy allows only the provider that it was loaded with.
const loaded = { fields: neededFields(), total: form.dataset.total };
/** @type {import("./pay.d.ts").Fields<unknown> | null} */
let fields = null;
let label = button.textContent;
let isBusy = false;
let loadError = "";
let seenTerms = "";

function showError(message = "", tone = "bad") {
  Object.assign(byId("error"), { textContent: message, hidden: !message, className: `notice ${tone}` });
  if (message) byId("error").scrollIntoView({ block: "nearest" });
  byId("reload").hidden = ![NOT_LOADED, NOT_SENT, WAITING].includes(message);
}

/**
 * @template T
 * @param {Promise<T>} step
 * @returns {Promise<T>}
 */
function inTime(step, ms = STEP_MS) {
  return new Promise((resolve, reject) => {
    setTimeout(() => reject(new DOMException("No response.", "TimeoutError")), ms);
    step.then(resolve, reject);
  });
}

/**
 * Show a message while a step is overdue, and keep waiting for it.
 * @template T
 * @param {T} step
 * @param {number} ms
 * @param {string} message
 */
async function warnIfSlow(step, ms, message) {
  const timer = setTimeout(() => showError(message), ms);
  try {
    return await step;
  } finally {
    clearTimeout(timer);
    showError();
  }
}

/**
 * Load a provider's file. In the page's HTML, one that hangs would keep this script from running.
 * A failure also resolves, since only the module knows which files it can do without.
 * @param {{url: string, isStyle: boolean, integrity: string}} file
 */
function load({ url, isStyle, integrity }) {
  const element = document.createElement(isStyle ? "link" : "script");
  Object.assign(element, isStyle ? { rel: "stylesheet", href: url } : { src: url, async: false });
  if (integrity) Object.assign(element, { integrity, crossOrigin: "anonymous" });
  return new Promise((done) => document.head.append(Object.assign(element, { onload: done, onerror: done })));
}

/** @param {string} url */
async function mountFields(url) {
  const config = json("config"); // an update can remove it while the files load
  await Promise.all(json("provider-files").map(load));
  /** @type {{mount: import("./pay.d.ts").Mount<unknown>}} */
  const { mount } = await import(url);
  return mount(byId("fields"), config);
}

/**
 * Send an attempt once. Return null if its outcome is unknown.
 * @param {object} values
 * @returns {Promise<{url: string, error: string, after_challenge?: string} | null>}
 */
async function post(values) {
  const { total, version, handler } = form.dataset;
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  const body = JSON.stringify({ ...values, key, handler, total: Number(total), version: Number(version) });
  try {
    const headers = { "Content-Type": "application/json" };
    const response = await inTime(fetch(form.action, { method: "POST", headers, body }), ATTEMPT_MS);
    return response.ok ? await inTime(response.json()) : null;
  } catch {
    return null;
  }
}

/**
 * Show the bank's challenge above the page, until it returns to Sarvex or the buyer closes it.
 * @param {string} url
 */
async function showChallenge(url) {
  const dialog = /** @type {HTMLDialogElement} */ (byId("bank"));
  const frame = Object.assign(document.createElement("iframe"), { src: url, title: dialog.ariaLabel });
  frame.allow = "payment *; publickey-credentials-get *"; // a bank can ask for a passkey
  frame.onload = () => frame.contentDocument && dialog.close();
  dialog.append(frame);
  dialog.showModal();
  await new Promise((closed) => (dialog.onclose = closed));
  frame.remove();
}

/**
 * Go to an attempt's URL. Return whether the buyer is still on this page, with their input.
 * @param {{url: string, after_challenge?: string}} next
 * @param {boolean | undefined} framesChallenge
 */
async function follow({ url, after_challenge }, framesChallenge) {
  const { origin, pathname, search } = new URL(url, location.href);
  if (after_challenge && framesChallenge && origin === location.origin) {
    await showChallenge(url);
    await update({ leaveTo: after_challenge });
  } else if (pathname === location.pathname || search === "?expired") {
    if (search === "?expired") url += `&${new URLSearchParams({ method: form.dataset.handler ?? "" })}`;
    await update({ url, leaveTo: url });
  } else {
    location.assign(url);
    return false;
  }
  resendContact();
  return true;
}

/** Return whether the buyer can try again on this page. */
async function pay() {
  const card = neededFields() ? fields : null;
  const email = input("email")?.value ?? "";
  const save = Boolean(input("save")?.checked);
  const budget = save ? input("budget")?.value : undefined;
  const replaces = (save && new FormData(form).get("replaces")) || undefined;
  const default_address = Boolean(input("default-address")?.checked);
  let token;
  try {
    // Await nothing before this: a wallet's sheet opens only during the buyer's click.
    token = await warnIfSlow(card?.tokenize({ email, save, billing: readBilling(), inTime }), ATTEMPT_MS, WAITING);
  } catch (thrown) {
    const error = /** @type {Error | undefined} */ (thrown);
    // The provider's library may still be busy with this attempt, so it cannot start another.
    const isStuck = error?.name === "TimeoutError";
    showError(isStuck ? NOT_SENT : error?.message || words.checkCard);
    button.hidden = isStuck;
    return !isStuck;
  }
  const repeat_of = new FormData(form).get("repeat_of") ?? undefined;
  const card_offer = input("card-offer")?.value || undefined;
  const saved = { consent: input("consent")?.value, approve_address: input("approve-address")?.checked };
  const next = await post({ ...token, ...saved, card_offer, repeat_of, email, budget, default_address, replaces, form_token: input("form-token")?.value });
  if (next?.url) return follow(next, card?.framesChallenge);
  showError(next?.error ?? UNKNOWN);
  button.hidden = !next;
  byId("check").hidden = Boolean(next);
  return Boolean(next);
}

/** Return whether the order is saved as typed, and its total is final. If not, show why. */
function isSaved() {
  if (isPriced() && !hasUnsavedAddress()) return true;
  document.querySelector("#address .errorlist, #problems, #notice")?.scrollIntoView({ block: "center" });
  return false;
}

/** Return whether the order and its payer are the ones that the buyer saw. If not, show why. */
function isSeen() {
  if (shownTerms() === seenTerms) return true;
  const notice = payerNotice();
  if (notice && !seenTerms.includes(notice.textContent ?? "")) notice.scrollIntoView({ block: "center" });
  else showError(words.changed);
  return false;
}

async function press() {
  const email = input("email");
  if (button.disabled || (email?.offsetParent && !email.reportValidity()) || !submitDetails()) return;
  setBusy(true);
  byId("notice")?.remove();
  showError();
  const isCurrent = !pendingUpdates() || (await pendingUpdates());
  if (isCurrent && hasUnappliedCode()) {
    seenTerms = ""; // the second click of a double click must not pay
    if ((await submitCode()) && isSaved()) showError(form.dataset.codeApplied, "warn");
  } else if (isCurrent && isSaved() && isSeen() && form.reportValidity() && !(await pay())) {
    return;
  }
  setBusy(false);
}

/** @param {boolean} busy */
function setBusy(busy) {
  isBusy = busy;
  button.disabled = busy || Boolean(neededFields() && !fields);
  button.textContent = busy ? words.processing : label;
  for (const id of ["summary", "delivery"]) byId(id)?.toggleAttribute("inert", busy);
}

function reportSaving() {
  fields?.setSaving?.(Boolean(input("save")?.checked));
}

/** Add the scripts' own state to the page as the server has rendered it. */
function decorate() {
  showBilling();
  applyDraft();
  showAddressFields();
  setBusy(isBusy);
  if (!neededFields()) return;
  const isOutdated = fields && !fields.update && form.dataset.total !== loaded.total;
  if (neededFields() !== loaded.fields || isOutdated) {
    // Nothing may be paid with the old fields meanwhile.
    delete form.dataset.version;
    return location.reload();
  }
  fields?.update?.(json("config"));
  reportSaving();
}

// Pressing the button leaves an address field, which can change the total before the click ends.
button.addEventListener("mousedown", (event) => event.detail > 1 || (seenTerms = shownTerms()));
button.addEventListener("click", (event) => event.detail || (seenTerms = shownTerms()));
form.addEventListener("submit", (event) => {
  event.preventDefault();
  if (!event.submitter) seenTerms = shownTerms();
  press();
});
form.addEventListener("change", reportSaving);
document.addEventListener("updatefailed", () => showError(words.notUpdated));
document.addEventListener("updated", () => {
  label = button.textContent;
  showError(neededFields() && loadError);
  decorate();
});
// The back button can restore a page whose purchase has been paid since.
addEventListener("pageshow", (event) => event.persisted && location.reload());

decorate();
resendContact();
if (form.dataset.module) {
  try {
    fields = await warnIfSlow(mountFields(form.dataset.module), LOAD_MS, NOT_LOADED);
    recordDraft();
    decorate();
  } catch (error) {
    console.info(error); // the provider's reason, for the merchant
    showError((loadError = NOT_LOADED));
  }
}
