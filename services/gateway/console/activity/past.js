// What the node did in the last hours. It remembers that itself, whether somebody looks or not.
import { json } from "../base/api.js";

/** at: seconds of the node's clock. values: null if the node doesn't know. @typedef {{at: number, values: (number | null)[]}} Sample */

const KEPT_S = 6 * 3600;

export class Past {
  constructor() {
    /** @type {Sample[]} */
    this.samples = [];
    /** @type {string[]} */
    this.figures = [];
    this.now = 0;
    this.every = 5;
  }

  /** Fetches what is new. */
  async look() {
    const last = this.samples.at(-1)?.at ?? 0, { every, now, figures, samples } = await json(`/console/figures/${last}`);
    if (now < last) this.samples = []; // the machine was started again
    for (const [at, ...values] of samples) this.samples.push({ at, values });
    this.samples = this.samples.filter((s) => s.at > now - KEPT_S);
    Object.assign(this, { every, now, figures });
  }

  /** What there is of some figures in the last seconds. @param {string[]} names @param {number} seconds @returns {Sample[]} */
  of(names, seconds) {
    const places = names.map((name) => this.figures.indexOf(name));
    return this.samples.filter((s) => s.at > this.now - seconds).map(({ at, values }) => ({ at, values: places.map((place) => values[place] ?? null) }));
  }
}
