// Figures as people read them.

const plain = new Intl.NumberFormat("en-GB", { maximumFractionDigits: 0 });

/** @param {number} n */
export function count(n) {
  return plain.format(n);
}

/**
 * @param {number} n
 * @param {string} one
 * @param {string} [many]
 */
export function counted(n, one, many = `${one}s`) {
  return `${count(n)} ${n === 1 ? one : many}`;
}

/** @param {number} n with three digits that count */
export function figure(n) {
  if (!Number.isFinite(n)) return "–";
  if (n >= 1e6) return `${(n / 1e6).toPrecision(3)} M`;
  if (n >= 100 || Number.isInteger(n)) return count(n);
  return n.toPrecision(n < 1 ? 2 : 3).replace(/\.?0+$/, "");
}

/**
 * The local time with its UTC offset, so that a copy of it means the same everywhere: 2026-12-20 16:05:30+01:00.
 * @param {string | number} at
 */
export function timestamp(at) {
  const date = new Date(at), minutes = -date.getTimezoneOffset();
  if (Number.isNaN(minutes)) return "–";
  const local = new Date(date.getTime() + minutes * 60_000).toISOString().slice(0, 19).replace("T", " ");
  return `${local}${minutes < 0 ? "-" : "+"}${new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16)}`;
}

/** The same, without the date if that is today's. @param {string | number} at */
export function moment(at) {
  const text = timestamp(at);
  return new Date(at).toDateString() === new Date().toDateString() ? text.slice(text.indexOf(" ") + 1) : text;
}

/**
 * A name in one line, with signs for what nobody would see: a table may be called " ".
 * @param {string} name
 */
export function visible(name) {
  const ends = name.replace(/^ +| +$/g, (blanks) => "␣".repeat(blanks.length)).replace(/\r?\n/g, "↵").replace(/\t/g, "→");
  return ends.replace(/[\p{Cc}\p{Zl}\p{Zp}\u200b\u202a-\u202e\u2066-\u2069\ufeff]/gu, "·") || '""';
}

/** In powers of 1000, as rqctl shows sizes. @param {number} n */
export function bytes(n) {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let unit = 0;
  while (n >= 1000 && unit < units.length - 1) {
    n /= 1000;
    unit++;
  }
  return `${unit === 0 || n >= 10 ? Math.round(n) : n.toFixed(1)} ${units[unit]}`;
}

/** @param {number} s */
export function seconds(s) {
  if (!Number.isFinite(s)) return "–";
  if (s < 0.001) return `${Math.round(s * 1e6)} µs`;
  if (s < 0.1) return `${(s * 1000).toFixed(1).replace(/\.0$/, "")} ms`;
  if (s < 1) return `${Math.round(s * 1000)} ms`;
  if (s < 60) return `${s.toFixed(1)} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min ${Math.floor(s % 60)} s`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor((s % 3600) / 60)} min`;
  return `${Math.floor(s / 86400)} d ${Math.floor((s % 86400) / 3600)} h`;
}
