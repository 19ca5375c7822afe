// @ts-check
// Get a token from the handler's module and post it. The server decides every outcome.

import { mountBilling } from "./billing.js";

const LOAD_MS = 30_000;
const STEP_MS = 45_000;
const ATTEMPT_MS = 100_000;

const byId = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const input = (/** @type {string} */ id) => /** @type {HTMLInputElement | null} */ (byId(id));
const json = (/** @type {string} */ id) => JSON.parse(byId(id).textContent ?? "");

const words = /** @type {Record<string, string>} */ (byId("words").dataset);
const { notSent: NOT_SENT, waiting: WAITING, notLoaded: NOT_LOADED, unknown: UNKNOWN } = words;

function showError(message = "") {
  Object.assign(byId("error"), { textContent: message, hidden: !message });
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
  await Promise.all(json("provider-files").map(load));
  /** @type {{mount: import("./pay.d.ts").Mount<unknown>}} */
  const { mount } = await import(url);
  return mount(byId("fields"), json("config"));
}

/**
 * Send an attempt once. Return null if its outcome is unknown.
 * @param {HTMLFormElement} form
 * @param {object} values
 * @returns {Promise<{url: string, error: string} | null>}
 */
async function post(form, values) {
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
 * Return whether the buyer can try again on this page.
 * @param {HTMLFormElement} form
 * @param {import("./pay.d.ts").Fields | null} fields
 * @param {import("./pay.d.ts").Address | undefined} billing
 */
async function pay(form, fields, billing) {
  const email = input("email")?.value ?? "";
  const save = Boolean(input("save")?.checked);
  const budget = save ? input("budget")?.value : undefined;
  const replaces = (save && new FormData(form).get("replaces")) || undefined;
  const default_address = Boolean(input("default-address")?.checked);
  let token;
  try {
    // Await nothing before this: a wallet's sheet opens only during the buyer's click.
    token = await warnIfSlow(fields?.tokenize({ email, save, billing, inTime }), ATTEMPT_MS, WAITING);
  } catch (thrown) {
    const error = /** @type {Error | undefined} */ (thrown);
    // The provider's library may still be busy with this attempt, so it cannot start another.
    const isStuck = error?.name === "TimeoutError";
    showError(isStuck ? NOT_SENT : error?.message || words.checkCard);
    byId("submit-payment").hidden = isStuck;
    return !isStuck;
  }
  const repeat_of = new FormData(form).get("repeat_of") ?? undefined;
  const card_offer = input("card-offer")?.value || undefined;
  const saved = { consent: input("consent")?.value, approve_address: input("approve-address")?.checked };
  const next = await post(form, { ...token, ...saved, card_offer, repeat_of, email, budget, default_address, replaces, form_token: input("form-token")?.value });
  if (next?.url) {
    location.assign(next.url);
    return false;
  }
  showError(next?.error ?? UNKNOWN);
  byId("submit-payment").hidden = !next;
  byId("check").hidden = Boolean(next);
  return Boolean(next);
}

/** @param {HTMLFormElement} form */
async function start(form) {
  const button = /** @type {HTMLButtonElement} */ (byId("submit-payment"));
  const label = button.textContent;
  const readBilling = byId("billing") ? mountBilling(json("billing")) : null;
  const { module } = form.dataset;
  const fields = module ? await warnIfSlow(mountFields(module), LOAD_MS, NOT_LOADED) : null;
  const reportSaving = () => fields?.setSaving?.(Boolean(input("save")?.checked));
  form.addEventListener("change", reportSaving);
  reportSaving();
  form.addEventListener("submit", async () => {
    if (button.disabled) return;
    Object.assign(button, { disabled: true, textContent: words.processing });
    document.getElementById("notice")?.remove();
    showError();
    if (await pay(form, fields, readBilling?.())) Object.assign(button, { disabled: false, textContent: label });
  });
  button.disabled = false;
}

const form = document.getElementById("pay");
if (form instanceof HTMLFormElement) {
  form.addEventListener("submit", (event) => event.preventDefault());
  start(form).catch((error) => {
    console.info(error); // the provider's reason, for the merchant
    showError(NOT_LOADED);
  });
}

// The back button can restore a page whose purchase has been paid since.
addEventListener("pageshow", (event) => event.persisted && location.reload());
