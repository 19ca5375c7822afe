/* A button beside each id that copies it. Without this file one click selects the whole id. */

"use strict";

document.querySelectorAll("[data-copy]").forEach((element) => {
  const button = document.createElement("button");
  button.type = "button";
  button.className = "copy-button no-print";
  const label = (text) => {
    button.textContent = text;
    button.setAttribute("aria-label", `${text} the ${element.dataset.copy}`);
  };
  label("Copy");
  button.addEventListener("click", async () => {
    await navigator.clipboard.writeText(element.textContent);
    label("Copied");
    setTimeout(() => label("Copy"), 2000);
  });
  if (navigator.clipboard) element.after(button);
});
