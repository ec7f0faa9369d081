// Values for the parameters of a statement, as a person types them into a field.
import { h, fill } from "../base/dom.js";

/**
 * What a typed value stands for, as JSON and in words.
 * @param {string} typed
 * @returns {{json: string, type: string}}
 */
export function valueOf(typed) {
  const text = typed.trim();
  if (/^null$/i.test(text) || text === "") return { json: "null", type: "NULL" };
  if (/^[+-]?\d+$/.test(text)) return { json: text.replace(/^\+/, "").replace(/^(-?)0+(?=\d)/, "$1"), type: "INTEGER" };
  const real = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*)|(?=[eE]))([eE][+-]?\d+)?$/.exec(text);
  if (real !== null) {
    const [, sign, whole, fraction, exponent] = real;
    // JSON wants digits on both sides of the point. The node refuses what no double holds.
    const json = `${sign === "-" ? "-" : ""}${whole.replace(/^0+(?=\d)/, "") || "0"}.${fraction || "0"}${exponent ?? ""}`;
    return { json, type: Number.isFinite(Number(json)) ? "REAL" : "too large" };
  }
  if (/^x'([0-9a-f]{2})*'$/i.test(text)) return { json: JSON.stringify(text), type: "BLOB" };
  if (/^'.*'$/s.test(text)) return { json: JSON.stringify(text.slice(1, -1).replaceAll("''", "'")), type: "TEXT" };
  return { json: JSON.stringify(typed), type: "TEXT" };
}

/**
 * A statement of a request's body.
 * @param {string} sql
 * @param {string[]} names its parameters, in their order
 * @param {(name: string, index: number) => string} typed
 */
export function statementJson(sql, names, typed) {
  if (names.length === 0) return JSON.stringify(sql);
  const values = names.map((name, i) => valueOf(typed(name, i)).json);
  if (names.every((name) => name === "?")) return `[${[JSON.stringify(sql), ...values].join(",")}]`;
  if (names.every((name) => /^\?\d+$/.test(name))) {
    const places = Array(Math.max(...names.map((name) => Number(name.slice(1))))).fill("null");
    names.forEach((name, i) => (places[Number(name.slice(1)) - 1] = values[i]));
    return `[${[JSON.stringify(sql), ...places].join(",")}]`;
  }
  // Nodes before version 0.7 take no prefixes, so a name has one only where it matters: :a and $a are two parameters.
  const bare = names.map((name) => name.slice(1));
  const keys = bare.map((name, i) => (/^[A-Za-z\u0080-\uffff]|^$/.test(name) && bare.indexOf(name) === bare.lastIndexOf(name) ? name : names[i]));
  return `[${JSON.stringify(sql)},{${keys.map((key, i) => `${JSON.stringify(key)}:${values[i]}`).join(",")}}]`;
}

/** The row of fields under the editor. */
export class ParameterFields {
  constructor() {
    this.element = h("div.parameters", { hidden: true, role: "group", "aria-label": "Parameters" });
    /** @type {Map<string, string>} */
    this.values = new Map();
    this.shown = "";
  }

  /** @param {string[]} names */
  show(names) {
    const keys = names.map((name, i) => (name === "?" ? `?${i + 1}` : name));
    if (keys.join() === this.shown) return;
    this.shown = keys.join();
    this.element.hidden = keys.length === 0;
    fill(this.element, keys.map((key) => {
      const type = h("span.type", {}, valueOf(this.values.get(key) ?? "").type);
      const input = h("input", {
        value: this.values.get(key) ?? "", placeholder: "NULL", spellcheck: "false", autocomplete: "off",
        title: "12 is a number, '12' is text, x'00ff' a BLOB, an empty field is NULL",
        oninput: () => {
          this.values.set(key, input.value);
          type.textContent = valueOf(input.value).type;
        },
      });
      return h("label", {}, h("code", {}, key), input, type);
    }));
  }

  /** @param {string} name @param {number} index */
  typed(name, index) {
    return this.values.get(name === "?" ? `?${index + 1}` : name) ?? "";
  }
}
