// Simulates the parts of braintree-web that Sarvex uses. Each URL defines one component.

const KINDS = { number: "number", expirationDate: "expiry", cvv: "cvc", postalCode: "postal" };
const MIN_DIGITS = { expirationDate: 4, cvv: 3, postalCode: 1 };

const failure = (code) => Object.assign(new Error(code), { code });

async function createClient({ authorization }) {
  const configuration = JSON.parse(atob(authorization));
  const { clientApiUrl, authorizationFingerprint, merchantAccountId } = configuration;
  return {
    getConfiguration: () => ({ gatewayConfiguration: configuration }),
    behaviours: new Map(), // by nonce
    async post(path, fields) {
      const body = JSON.stringify({ authorizationFingerprint, merchantAccountId, ...fields });
      const response = await fetch(`${clientApiUrl}/${path}`, { method: "POST", body });
      if (!response.ok) throw failure("CLIENT_REQUEST_ERROR");
      return (await response.json()).nonce;
    },
  };
}

async function createHostedFields({ client, fields, styles }) {
  const inputs = {};
  const listeners = {};
  for (const [name, { container, internalLabel, placeholder = "" }] of Object.entries(fields)) {
    const input = (inputs[name] = container.appendChild(sandboxCard.input(KINDS[name])));
    input.placeholder = placeholder;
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
  const isValid = (name) =>
    name === "number"
      ? digits(name) in sandboxCard.behaviours
      : digits(name).length >= MIN_DIGITS[name];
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
      return { nonce, details: { bin: digits("number").slice(0, 6) } };
    },
  };
}

/** Show the bank's challenge, and resolve with whether the buyer passed it. */
function challenge() {
  const dialog = document.body.appendChild(document.createElement("dialog"));
  const title = dialog.appendChild(document.createElement("h2"));
  title.textContent = dialog.ariaLabel = "Simulated 3-D Secure";
  dialog.style.cssText = "display: grid; gap: 0.75rem; margin: auto; padding: 1.5rem";
  for (const choice of ["Complete", "Fail"]) {
    const button = dialog.appendChild(document.createElement("button"));
    button.className = "button";
    button.textContent = `${choice} authentication`;
    button.onclick = () => dialog.close(choice);
  }
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.onclose = () => {
      dialog.remove();
      resolve(dialog.returnValue === "Complete");
    };
  });
}

async function createThreeDSecure({ client, version }) {
  if (String(version) !== "2") throw failure("THREEDS_UNSUPPORTED_VERSION");
  const { threeDSecureEnabled } = client.getConfiguration().gatewayConfiguration;
  if (!threeDSecureEnabled) throw failure("THREEDS_NOT_ENABLED");
  return {
    async verifyCard({ nonce, amount, challengeRequested, onLookupComplete }) {
      if (!(nonce && amount && onLookupComplete)) throw failure("THREEDS_MISSING_VERIFY_CARD_OPTION");
      await new Promise((next) => onLookupComplete({}, next));
      const isChallenged = challengeRequested || client.behaviours.get(nonce) === "challenge";
      const authenticated = !isChallenged || (await challenge());
      // A failed challenge also resolves with a new nonce.
      return { nonce: await client.post("verify", { nonce, amount, authenticated }) };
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
}[document.currentScript.src.split("/").pop()];
window.braintree = { ...window.braintree, [component]: { create } };
