// Words, amounts and elements. Text enters the page only as text nodes and attribute values.

const config = JSON.parse(document.getElementById("config").textContent);

/** Return the tag as `Intl` needs it, if its language has a translation. */
function supported(tag) {
  try {
    const { language, baseName } = new Intl.Locale(tag.replaceAll("_", "-"));
    return Object.hasOwn(config.words, language) ? baseName : undefined;
  } catch {
    return undefined;
  }
}

function locale() {
  const requested = [state.locale, host.context.locale].filter(Boolean);
  return (requested.length ? requested : [config.shop.locale]).map(supported).find(Boolean) ?? "en";
}

function language() {
  return locale().split("-")[0];
}

function t(message, values) {
  const words = config.words[language()];
  const text = Object.hasOwn(words, message) ? words[message] : message;
  return values ? text.replace(/%\((\w+)\)s/g, (_, name) => values[name]) : text;
}

/** Browsers round some currencies that have minor units, so the digits come from the server. */
function money(amount, currency) {
  const [minimumFractionDigits, maximumFractionDigits] = config.digits[currency] ?? [2, 2];
  const format = { style: "currency", currency, minimumFractionDigits, maximumFractionDigits };
  return (amount / 10 ** maximumFractionDigits).toLocaleString(locale(), format);
}

/** Build an element, such as `h("p.muted", {}, "Text")`. Empty children are left out. */
function h(selector, properties, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = Object.assign(document.createElement(tag), properties);
  element.classList.add(...classes);
  element.append(...children.flat().filter(Boolean));
  return element;
}

let lastClicked = "";

/** `name` identifies the button across redraws. Only one that `repeats` takes a double click. */
function button(text, action, { style = "plain", name = text, repeats, ...properties } = {}) {
  const onclick = (event) => {
    if (event.detail > 1 && !(repeats && lastClicked === name)) return;
    lastClicked = name;
    act(action);
  };
  return h(`button.${style}`, { type: "button", name, onclick, ...properties }, text);
}

function isWebUrl(url) {
  return /^https?:\/\//i.test(url ?? "");
}

function linkButton(text, url, style = "primary") {
  return isWebUrl(url) && button(text, () => openLink(url), { style, name: url });
}

function picture(url, name, badge) {
  const onerror = (event) => event.target.remove();
  const image = isWebUrl(url) && h("img", { loading: "lazy", alt: "", onerror, src: url });
  const frame = h("div.picture", {}, image, badge);
  frame.dataset.initial = name.match(/[\p{L}\p{N}]/u)?.[0] ?? "";
  return frame;
}

function header(title, ...controls) {
  const shop = title && h("p.muted", {}, config.shop.name);
  return h("header", {}, h("div", {}, shop, h("h1", { tabIndex: -1 }, title || config.shop.name)), ...controls);
}

function expand() {
  state.isExpanded = true;
}

/** Keep a card short: a long list shows its first rows until the buyer asks for all. */
function shortList(rows, draw, limit) {
  const shown = state.isExpanded || rows.length <= limit + 1 ? rows : rows.slice(0, limit);
  const more = shown.length < rows.length && button(t("Show all (%(count)s)", { count: rows.length }), expand, { style: "quiet" });
  return rows.length > 0 && h("div", {}, h("ul.rows", {}, shown.map(draw)), more);
}
