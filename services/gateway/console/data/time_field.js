// A point in the history, chosen by typing or with a slider.
import { h } from "../base/dom.js";
import { timestamp } from "../base/format.js";

const STEPS = 1000, NOW = "-0s", CLOCK_SKEW_MS = 60_000;
export const TIME_FORMATS = "16:05, 2026-12-20 16:05:30, -10m, a request number, or now";
const ZONED = /^(?:(\d{4}-\d\d-\d\d)[ T])?(\d\d:[\d:.]+) ?(Z|[+-]\d\d:\d\d)$/;
const LOCAL = /^(?:(\d{4})-(\d\d)-(\d\d))?(?:(?:^|[ T])(\d\d?):(\d\d)(?::(\d\d)(?:\.(\d{1,3}))?)?)?$/;

/** Converts "6:20 PM" to "18:20". @param {string} text */
function with24Hours(text) {
  return text.replace(/(?<=^|\s)(0?[1-9]|1[0-2])(:[\d:.]+)\s*([ap])m$/i, (_, hour, rest, half) => `${(hour % 12) + (/p/i.test(half) ? 12 : 0)}${rest}`);
}

/**
 * The as_of parameter for a typed text; undefined: it is invalid. A time without a zone is local, and without a date, today's.
 * @param {string} typed
 */
export function asOfText(typed) {
  const text = with24Hours(typed.trim());
  if (text === "" || /^now$/i.test(text)) return NOW;
  if (/^(\d+|-(\d+(\.\d+)?[a-z]+)+|\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d))$/.test(text)) return text;
  const zoned = ZONED.exec(text), parts = LOCAL.exec(text), today = new Date();
  if (zoned) {
    const time = Date.parse(`${zoned[1] ?? timestamp(today.getTime()).slice(0, 10)}T${zoned[2]}${zoned[3]}`);
    return Number.isNaN(time) ? undefined : new Date(time).toISOString();
  }
  if (!parts) return undefined;
  const defaults = [today.getFullYear(), today.getMonth() + 1, today.getDate(), 0, 0, 0];
  const wanted = defaults.map((value, i) => Number(parts[i + 1] ?? value)), [year, month, day, hour, minute, second] = wanted;
  const date = new Date(year, month - 1, day, hour, minute, second, Number((parts[7] ?? "").padEnd(3, "0")));
  const actual = [date.getFullYear(), date.getMonth() + 1, date.getDate(), date.getHours(), date.getMinutes(), date.getSeconds()];
  return actual.every((value, i) => value === wanted[i]) ? date.toISOString() : undefined; // Date accepts 25:00
}

export class TimeField {
  /** @param {string} label @param {number} position of the slider, from 0 to 1 @param {() => void} onchange */
  constructor(label, position, onchange) {
    this.label = label;
    this.isTyped = false;
    this.oldest = this.newest = 0;
    this.text = h("input", { "aria-label": label, title: TIME_FORMATS, placeholder: "now", spellcheck: "false", autocomplete: "off", onchange: () => {
      this.isTyped = true;
      onchange();
    } });
    this.slider = h("input", { type: "range", min: 0, max: STEPS, value: position * STEPS, "aria-label": `${label}, slider`, oninput: () => {
      this.isTyped = false;
      this.followSlider();
      onchange();
    } });
    this.state = h("output.quiet");
    this.element = h("div.when", {}, h("span", {}, label), this.text, this.slider, this.state);
  }

  /** Sets the times at the ends of the slider, in milliseconds. @param {number} oldest @param {number} newest */
  span(oldest, newest) {
    this.oldest = oldest;
    this.newest = newest;
    if (!this.isTyped) this.followSlider();
  }

  /** The slider is cubic, so that the last minutes get most of it. undefined: now. */
  get sliderTime() {
    const back = 1 - Number(this.slider.value) / STEPS;
    return back === 0 ? undefined : new Date(this.newest - (this.newest - this.oldest) * back ** 3);
  }

  followSlider() {
    const time = this.sliderTime;
    this.text.value = time ? timestamp(time.getTime()) : "now";
  }

  get isNow() {
    return this.isTyped ? asOfText(this.text.value) === NOW : !this.sliderTime;
  }

  /** Throws if the typed text is invalid or in the future. */
  asOf() {
    const asOf = this.isTyped ? asOfText(this.text.value) : this.sliderTime?.toISOString() ?? NOW;
    const isFuture = asOf !== undefined && asOf.includes("T") && Date.parse(asOf) > Math.max(Date.now(), this.newest) + CLOCK_SKEW_MS;
    this.text.ariaInvalid = asOf === undefined || isFuture ? "true" : null;
    if (isFuture) throw new Error(`${this.label} is in the future: ${timestamp(asOf)}. Enter an earlier time, or include the date.`);
    if (asOf === undefined) throw new Error(`${this.label} is not a valid time. Enter ${TIME_FORMATS}.`);
    return asOf;
  }

  /** Shows the state that the node has found for this point. @param {{index: number, time: string}} state */
  show({ index, time }) {
    this.state.textContent = `request ${index}, ${timestamp(time)}`;
    if (!this.isTyped) return;
    const back = this.isNow ? 0 : Math.max(0, this.newest - Date.parse(time)) / Math.max(1, this.newest - this.oldest);
    this.slider.value = STEPS * (1 - Math.cbrt(back));
  }
}
