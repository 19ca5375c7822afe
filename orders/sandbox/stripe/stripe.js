// The part of Stripe.js that the buyer's page uses. It sends a test card's behaviour, not its number.

const endpoint = new URL("payment_methods", document.currentScript.src);
const WALLETS = {
  applePay: ["apple_pay", "Apple Pay"],
  googlePay: ["google_pay", "Google Pay"],
  link: ["link", "Link"],
};

sandboxCard.behaviours[4000000032200000] = "frictionless";
let chosenWallet = "";

/** Let the buyer choose between the card's inputs and these wallets. */
function methodChoices(wallets, cardInputs) {
  const row = document.createElement("div");
  row.style.cssText = "display: grid; grid-template-columns: 1fr 1fr; column-gap: 0.75rem; margin-bottom: 0.5rem";
  for (const [wallet, name] of [["", sandboxCard.words.card], ...wallets]) {
    const radio = document.createElement("input");
    Object.assign(radio, { type: "radio", name: "simulated-method", checked: !wallet });
    radio.style.cssText = "flex: none; width: 1rem; min-height: 0; margin: 0";
    radio.onchange = () => {
      chosenWallet = wallet;
      cardInputs.hidden = Boolean(wallet);
    };
    const label = row.appendChild(document.createElement("label"));
    label.style.cssText = "display: flex; align-items: center; gap: 0.375rem; min-height: 2.75rem";
    label.append(radio, name);
  }
  return row;
}

/** Like Safari, open the sheet only while the buyer's own event is being handled. */
async function openWallet() {
  if (!window.event?.isTrusted) throw new Error("A wallet's sheet needs a user gesture.");
  const { wallet, approve, cancel } = sandboxCard.words;
  return (await sandboxCard.confirm(wallet, approve, cancel)) ? chosenWallet : null;
}

function paymentElement(type, { wallets = {} } = {}) {
  const listeners = {};
  return {
    on(event, listener) {
      listeners[event] = listener;
      return this;
    },
    mount(container) {
      const cardInputs = container.appendChild(document.createElement("div"));
      sandboxCard.mount(cardInputs);
      const shown = Object.keys(WALLETS).filter((name) => wallets[name] !== "never");
      if (shown.length) container.prepend(methodChoices(shown.map((name) => WALLETS[name]), cardInputs));
      setTimeout(() => listeners.ready?.({ elementType: type }));
    },
  };
}

window.Stripe = (key, { locale = navigator.language } = {}) => ({
  elements() {
    sandboxCard.locale = locale;
    return {
      submitted: null,
      create: paymentElement,
      update: () => new Promise((done) => setTimeout(done)),
      async submit() {
        this.submitted = chosenWallet ? await openWallet() : sandboxCard.behaviour();
        const message = sandboxCard.words[chosenWallet ? "walletClosed" : "incomplete"];
        return this.submitted ? {} : { error: { type: "validation_error", code: "incomplete", message } };
      },
    };
  },

  async createPaymentMethod({ elements, params = {} }) {
    if (!elements.submitted) throw new Error("Call elements.submit() first.");
    const body = new URLSearchParams({ key, locale, behaviour: elements.submitted });
    for (const [name, value] of Object.entries(params.metadata ?? {})) {
      body.set(`metadata[${name}]`, value);
    }
    try {
      const response = await fetch(endpoint, { method: "POST", body });
      const result = await response.json();
      return response.ok ? { paymentMethod: result } : result;
    } catch (error) {
      return { error: { type: "api_connection_error", message: error.message } };
    }
  },
});
