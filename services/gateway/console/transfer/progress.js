import { h } from "../base/dom.js";
import { bytes, seconds } from "../base/format.js";

/** A bar with words beside it. */
export class Progress {
  constructor() {
    this.bar = /** @type {HTMLProgressElement} */ (h("progress", { "aria-label": "Progress", max: "1" }));
    this.text = h("span", { role: "status" });
    this.stop = h("button", { onclick: () => this.onstop?.() }, "Stop");
    this.element = h("div.progress", { hidden: true }, this.bar, this.text, this.stop);
    /** @type {(() => void) | null} */
    this.onstop = null;
    this.since = 0;
  }

  /** @param {string} text replaces the last transfer's outcome @param {() => void} onstop */
  begin(text, onstop) {
    this.wait(text);
    this.onstop = onstop;
    this.since = performance.now();
    this.element.hidden = this.stop.hidden = false;
    this.element.classList.remove("error");
    this.bar.hidden = false;
  }

  /** @param {number} done @param {number} all 0: nobody knows */
  at(done, all) {
    if (all > 0) this.bar.value = Math.min(1, done / all);
    else this.bar.removeAttribute("value");
    const left = done > 0 && all > done ? ((performance.now() - this.since) / 1000 / done) * (all - done) : 0;
    this.text.textContent = `${bytes(done)}${all > 0 ? ` of ${bytes(all)}` : ""}${left > 2 ? `, ${seconds(left)} left` : ""}`;
  }

  /** @param {string} text */
  wait(text) {
    this.bar.removeAttribute("value");
    this.text.textContent = text;
  }

  /** @param {string} text @param {boolean} [isError] */
  end(text, isError = false) {
    this.bar.hidden = this.stop.hidden = true;
    this.text.textContent = text;
    this.element.classList.toggle("error", isError);
  }
}
