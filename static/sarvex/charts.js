/* A chart is one tab stop. The left and right arrow keys, Home and End move between its bars. */

"use strict";

for (const chart of document.querySelectorAll("[data-chart]")) {
  chart.addEventListener("keydown", (event) => {
    const bars = [...chart.querySelectorAll("a")];
    const at = bars.indexOf(event.target);
    const steps = { ArrowLeft: at - 1, ArrowRight: at + 1, Home: 0, End: bars.length - 1 };
    const next = bars[steps[event.key]];
    if (!next || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    event.target.setAttribute("tabindex", "-1");
    next.setAttribute("tabindex", "0");
    next.focus();
  });
}
