// Simulates the parts of braintree-web that Sarvex uses. Each URL defines one component.

const KINDS = {
  number: "number",
  expirationDate: "expiry",
  cvv: "cvc",
  postalCode: "postal",
  cardholderName: "name",
};
const MIN_DIGITS = { expirationDate: 4, cvv: 3, postalCode: 1 };
const scriptUrl = document.currentScript.src;
sandboxCard.locale = document.documentElement.lang; // braintree-web takes none

const failure = (code) => Object.assign(new Error(code), { code });

async function createClient({ authorization }) {
  const configuration = JSON.parse(atob(authorization));
  const { clientApiUrl, authorizationFingerprint, merchantAccountId } = configuration;
  return {
    getConfiguration: () => ({ gatewayConfiguration: configuration }),
    behaviours: new Map(), // by nonce
    async post(path, fields, result = "nonce") {
      const body = JSON.stringify({ authorizationFingerprint, merchantAccountId, ...fields });
      const response = await fetch(`${clientApiUrl}/${path}`, { method: "POST", body });
      if (!response.ok) throw failure("CLIENT_REQUEST_ERROR");
      return (await response.json())[result];
    },
  };
}

async function createHostedFields({ client, fields, styles }) {
  const inputs = {};
  const listeners = {};
  for (const [name, field] of Object.entries(fields)) {
    const { container, internalLabel, placeholder = "", prefill = "" } = field;
    const input = (inputs[name] = container.appendChild(sandboxCard.input(KINDS[name])));
    Object.assign(input, { placeholder, value: prefill });
    if (name === "cardholderName") input.inputMode = "text";
    input.setAttribute("aria-label", internalLabel);
    input.style.cssText += "height: 100%; min-height: 0; padding: 0; border: 0; outline: 0";
    // Like a real frame, it keeps the colours that it was created with.
    input.style.color = styles.input.color;
    input.style.setProperty("--muted", styles["::placeholder"].color);
    input.onfocus = () => container.classList.add("braintree-hosted-fields-focused");
    input.onblur = () => container.classList.remove("braintree-hosted-fields-focused");
    input.onkeydown = (event) => {
      if (event.key !== "Enter") return;
      event.preventDefault(); // a real field is in a frame, and cannot submit the page's form
      listeners.inputSubmitRequest?.({ emittedBy: name });
    };
    const label = document.querySelector(`label[for="${container.id}"]`);
    label?.addEventListener("click", () => input.focus());
  }
  fields.number.container.parentElement.parentElement.append(sandboxCard.hint());

  const digits = (name) => inputs[name].value.replace(/\D/g, "");
  function isValid(name) {
    if (name === "cardholderName") return inputs[name].value !== "";
    if (name === "number") return digits(name) in sandboxCard.behaviours;
    return digits(name).length >= MIN_DIGITS[name];
  }
  const names = Object.keys(inputs);
  return {
    on: (event, listener) => void (listeners[event] = listener),
    focus: async (name) => inputs[name].focus(),
    getState: () => ({
      fields: Object.fromEntries(names.map((name) => [name, { isValid: isValid(name) }])),
    }),
    async tokenize() {
      if (!names.every(isValid)) throw failure("HOSTED_FIELDS_FIELDS_INVALID");
      const behaviour = sandboxCard.behaviour();
      const nonce = await client.post("tokenize", { behaviour });
      client.behaviours.set(nonce, behaviour);
      const cardholderName = inputs.cardholderName?.value;
      return { nonce, details: { bin: digits("number").slice(0, 6), cardholderName } };
    },
  };
}

/** Show the bank's challenge, and resolve with whether the buyer passed it. */
function challenge() {
  const { words } = sandboxCard;
  return sandboxCard.confirm(words.challenge, words.complete, words.fail);
}

async function createThreeDSecure({ client, version }) {
  if (String(version) !== "2") throw failure("THREEDS_UNSUPPORTED_VERSION");
  const { threeDSecureEnabled } = client.getConfiguration().gatewayConfiguration;
  if (!threeDSecureEnabled) throw failure("THREEDS_NOT_ENABLED");
  const cardinal = new Promise((done) => {
    const script = { src: new URL("songbird.min.js", scriptUrl), onload: done, onerror: done };
    document.head.append(Object.assign(document.createElement("script"), script));
  });
  return {
    async verifyCard({ nonce, amount, challengeRequested, onLookupComplete, ...buyer }) {
      if (!(nonce && amount && onLookupComplete)) throw failure("THREEDS_MISSING_VERIFY_CARD_OPTION");
      await cardinal;
      const isChallenged = challengeRequested || client.behaviours.get(nonce) === "challenge";
      await new Promise((next) => onLookupComplete({ requiresUserAuthentication: isChallenged }, next));
      // Without Cardinal's script, braintree-web shows no challenge and never settles.
      if (isChallenged && !window.Cardinal) await new Promise(() => {});
      const authenticated = !isChallenged || (await challenge());
      // A failed challenge also resolves with a new nonce.
      return { nonce: await client.post("verify", { ...buyer, nonce, amount, authenticated }) };
    },
  };
}

async function createVaultManager({ client }) {
  const { customerId } = client.getConfiguration().gatewayConfiguration;
  return {
    async fetchPaymentMethods() {
      const cards = await client.post("saved", { customerId }, "cards");
      for (const { nonce, behaviour } of cards) client.behaviours.set(nonce, behaviour);
      return cards.map(({ nonce }) => ({ nonce, details: { bin: "411111" } }));
    },
  };
}

async function createDataCollector() {
  return { deviceData: JSON.stringify({ correlation_id: Date.now().toString(16) }) };
}

const [component, create] = {
  "client.min.js": ["client", createClient],
  "hosted-fields.min.js": ["hostedFields", createHostedFields],
  "three-d-secure.min.js": ["threeDSecure", createThreeDSecure],
  "data-collector.min.js": ["dataCollector", createDataCollector],
  "vault-manager.min.js": ["vaultManager", createVaultManager],
  "songbird.min.js": [],
}[scriptUrl.split("/").pop()];
if (component) window.braintree = { ...window.braintree, [component]: { create } };
else window.Cardinal = {};
