// The part of Stripe.js that the buyer's page uses. It sends a test card's behaviour, not its number.

const scriptUrl = document.currentScript.src;
const WALLETS = {
  applePay: ["apple_pay", "Apple Pay"],
  googlePay: ["google_pay", "Google Pay"],
  link: ["link", "Link"],
};

sandboxCard.behaviours[4000000032200000] = "frictionless";
sandboxCard.behaviours[378282246310005] = "no_3ds";

/** Resolve with `{result}` or `{error}`. */
async function request(path, init) {
  try {
    const response = await fetch(new URL(path, scriptUrl), init);
    const result = await response.json();
    return response.ok ? { result } : result;
  } catch (error) {
    return { error: { type: "api_connection_error", message: error.message } };
  }
}

/** Return the type and label of each enabled bank method that fits the Elements' options. */
function eligibleBanks(enabled, { amount, currency, captureMethod, setupFutureUsage, allowedPaymentMethodTypes }) {
  return Object.entries(enabled)
    .filter(([type]) => allowedPaymentMethodTypes?.includes(type) ?? true)
    .filter(([, bank]) => bank.currencies.includes(currency) && amount <= bank.maximum)
    .filter(([, bank]) => captureMethod !== "manual" && (bank.takes_future_usage || !setupFutureUsage))
    .map(([type, bank]) => [type, bank.label]);
}

function radioButton(name, checked, onchange) {
  const radio = document.createElement("input");
  Object.assign(radio, { type: "radio", name: "simulated-method", checked, onchange });
  radio.style.cssText = "flex: none; width: 1rem; min-height: 0; margin: 0";
  const label = document.createElement("label");
  label.style.cssText = "display: flex; align-items: center; gap: 0.375rem; min-height: 2.75rem";
  label.append(radio, name);
  return label;
}

class PaymentElement {
  chosen = "card";
  #listeners = {};
  #enabledBanks = {};
  #offered = "";
  #choices = document.createElement("div");
  #cardInputs = document.createElement("div");
  #blikField = document.createElement("label");
  #blikInput = Object.assign(document.createElement("input"), { type: "text", inputMode: "numeric", autocomplete: "off" });

  constructor(elements, { wallets = {} } = {}) {
    this.elements = elements;
    this.wallets = Object.keys(WALLETS).filter((name) => wallets[name] !== "never").map((name) => WALLETS[name]);
  }

  get blikCode() {
    return this.#blikInput.value.replace(/\s/g, "");
  }

  on(event, listener) {
    (this.#listeners[event] ??= []).push(listener);
    return this;
  }

  #emit(event, fields) {
    for (const listener of this.#listeners[event] ?? []) listener({ elementType: "payment", ...fields });
  }

  mount(container) {
    request(`bank_methods?${new URLSearchParams({ key: this.elements.key })}`).then(({ result, error }) => {
      if (error) return this.#emit("loaderror", { error });
      this.#enabledBanks = result;
      this.#choices.style.cssText = "display: grid; grid-template-columns: 1fr 1fr; column-gap: 0.75rem; margin-bottom: 0.5rem";
      this.#blikField.style.cssText = "display: grid; gap: 0.25rem";
      this.#blikField.append(sandboxCard.words.blikCode, this.#blikInput);
      container.append(this.#cardInputs);
      sandboxCard.mount(this.#cardInputs);
      this.showChoices();
      this.#emit("ready");
      this.#choose("card");
    });
  }

  /** Offer the methods that fit now. A chosen method that no longer does gives way to the card. */
  showChoices() {
    const banks = eligibleBanks(this.#enabledBanks, this.elements.options);
    const methods = [["card", sandboxCard.words.card], ...banks, ...this.wallets];
    if (!this.#cardInputs.parentNode || String(methods) === this.#offered) return;
    this.#offered = String(methods);
    if (!methods.some(([type]) => type === this.chosen)) this.#choose("card");
    this.#choices.replaceChildren(
      ...methods.map(([type, name]) => radioButton(name, type === this.chosen, () => this.#choose(type))),
    );
    if (methods.length > 1) this.#cardInputs.before(this.#choices);
    else this.#choices.remove();
  }

  #choose(type) {
    this.chosen = type;
    this.#cardInputs.hidden = type !== "card";
    if (type === "blik") this.#cardInputs.after(this.#blikField);
    else this.#blikField.remove();
    this.#emit("change", { value: { type } });
  }

  /** Resolve with the `behaviour` that the buyer entered, or else with a `message` for them. */
  async collect() {
    const { chosen } = this;
    const { words } = sandboxCard;
    if (chosen === "card") return { behaviour: sandboxCard.behaviour(), message: words.incomplete };
    if (chosen === "blik" && !/^\d{6}$/.test(this.blikCode)) return { message: words.blikIncomplete };
    if (chosen in this.#enabledBanks) return { behaviour: chosen };
    // Like Safari, open the sheet only while the buyer's own event is being handled.
    if (!window.event?.isTrusted) throw new Error("A wallet's sheet needs a user gesture.");
    const { amount } = this.elements.options;
    const isApproved = await sandboxCard.confirm(words.wallet, words.approve, words.cancel, { amount });
    return isApproved ? { behaviour: chosen } : { message: words.walletClosed };
  }
}

window.Stripe = (key, { locale = navigator.language } = {}) => ({
  elements(options = {}) {
    sandboxCard.locale = locale;
    return {
      key,
      options,
      element: null,
      submitted: null,
      create(type, elementOptions) {
        return (this.element = new PaymentElement(this, elementOptions));
      },
      async update(changes) {
        const fails = window.failElementsUpdate;
        if (!fails) {
          this.options = { ...this.options, ...changes };
          this.element?.showChoices();
        }
        await new Promise((done) => setTimeout(done));
        return fails ? { error: { type: "api_error", message: "The update failed." } } : {};
      },
      async submit() {
        const { behaviour, message } = await this.element.collect();
        this.submitted = behaviour;
        return behaviour ? {} : { error: { type: "validation_error", code: "incomplete", message } };
      },
    };
  },

  async createConfirmationToken({ elements, params = {} }) {
    if (!elements.submitted) throw new Error("Call elements.submit() first.");
    const body = new URLSearchParams({ key, locale, behaviour: elements.submitted });
    const optional = {
      setup_future_usage: elements.options.setupFutureUsage,
      email: params.payment_method_data?.billing_details?.email,
      blik_code: elements.submitted === "blik" && elements.element.blikCode,
      return_url: params.return_url,
    };
    for (const [name, value] of Object.entries(optional)) if (value) body.set(name, value);
    const hashes = { allowed: elements.options.allowedPaymentMethodTypes, metadata: params.metadata, "payment_method_data[metadata]": params.payment_method_data?.metadata };
    for (const [hash, entries] of Object.entries(hashes)) {
      for (const [name, value] of Object.entries(entries ?? {})) body.set(`${hash}[${name}]`, value);
    }
    const { result, error } = await request("confirmation_tokens", { method: "POST", body });
    return error ? { error } : { confirmationToken: result };
  },
});
