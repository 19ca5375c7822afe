// The card inputs of every simulated provider script. They have no names, so no form posts them.

const sandboxCard = {
  behaviours: {
    4242424242424242: "succeed",
    4000000000000002: "decline",
    4000000000003220: "challenge",
    // These two can be saved. Later charges need 3-D Secure, or are declined.
    4000002760003184: "challenge_later",
    4000000000000341: "decline_later",
  },
  inputs: {},
  locale: "en",

  get words() {
    return WORDS[this.locale.slice(0, 2)] ?? WORDS.en;
  },

  /** Return one input, for a provider that leaves the labels to the page. */
  input(kind) {
    const input = (this.inputs[kind] = document.createElement("input"));
    Object.assign(input, { type: "text", inputMode: "numeric", autocomplete: "off" });
    input.placeholder = { number: "1234 1234 1234 1234", expiry: this.words.expiryFormat, cvc: "123" }[kind];
    input.setAttribute("aria-label", this.words[kind]);
    input.style.width = "100%";
    return input;
  },

  /** Return a list of the test cards. */
  hint() {
    const hint = document.createElement("details");
    hint.style.cssText = "grid-column: 1 / -1; font-size: 0.8125rem; white-space: pre-line";
    hint.append(Object.assign(document.createElement("summary"), { textContent: this.words.testCards }), this.words.hint);
    return hint;
  },

  /** Show all inputs with their labels. */
  mount(container) {
    const grid = document.createElement("div");
    grid.style.cssText = "display: grid; grid-template-columns: 1fr 1fr; gap: 0.75rem";
    for (const kind of ["number", "expiry", "cvc"]) {
      const label = grid.appendChild(document.createElement("label"));
      label.style.cssText = "display: grid; gap: 0.25rem";
      label.append(this.words[kind], this.input(kind));
      if (kind === "number") label.style.gridColumn = "1 / -1";
    }
    grid.append(this.hint());
    container.append(grid);
  },

  /** Show a dialogue with two buttons, and resolve with whether the buyer pressed the first. */
  confirm(heading, yes, no, data = {}) {
    const dialog = document.body.appendChild(document.createElement("dialog"));
    Object.assign(dialog.dataset, data);
    const title = dialog.appendChild(document.createElement("h2"));
    title.textContent = dialog.ariaLabel = heading;
    dialog.style.cssText = "display: grid; gap: 0.75rem; margin: auto; padding: 1.5rem";
    for (const choice of [yes, no]) {
      const button = dialog.appendChild(document.createElement("button"));
      Object.assign(button, { className: "button", textContent: choice, onclick: () => dialog.close(choice) });
    }
    dialog.showModal();
    return new Promise((resolve) => {
      dialog.onclose = () => {
        dialog.remove();
        resolve(dialog.returnValue === yes);
      };
    });
  },

  /** Return the entered card's behaviour, or null unless it is a complete test card. */
  behaviour() {
    const digits = (kind) => this.inputs[kind].value.replace(/\D/g, "");
    const isComplete = digits("expiry").length >= 4 && digits("cvc").length >= 3;
    return (isComplete && this.behaviours[digits("number")]) || null;
  },
};
