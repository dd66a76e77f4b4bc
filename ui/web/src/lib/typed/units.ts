/** What the unit behind a typed number is worth in the unit of its field. */

import { parseSpan } from "./span";

const PREFIXES = "kmgtp";

/** `GB` and `MiB` in bytes. `Gb` is none, because it may mean bits. */
function bytesIn(unit: string): number | null {
  const [whole, prefix, binary] = /^(?:([kmgtp])(i)?)?(?:b|bytes?)$/i.exec(unit) ?? [];
  const power = prefix ? PREFIXES.indexOf(prefix.toLowerCase()) + 1 : 0;
  return !whole || /^[KMGTP]b$/.test(unit) ? null : (binary ? 1024 : 1000) ** power;
}

/** `k` and `M`. A small `m` is none, because it may mean minutes or thousandths. */
function timesIn(prefix: string): number | null {
  return /^[kKMGT]$/.test(prefix) ? 1000 ** (PREFIXES.indexOf(prefix.toLowerCase()) + 1) : null;
}

function bitsIn(unit: string): number | null {
  const [whole, prefix] = /^(.?)bits?$/.exec(unit) ?? [];
  return !whole ? null : prefix ? timesIn(prefix) : 1;
}

function secondsIn(unit: string): number | null {
  const ms = /^[a-z]+$/i.test(unit) ? parseSpan(`1${unit}`) : null;
  return ms === null ? null : ms / 1000;
}

/**
 * What 1 of `typed` is in `unit`, or `null` if they don't fit. A field without a `unit` holds a count. With an empty one it holds
 * the values of some metric, which are bytes and seconds by the rules of Prometheus.
 */
export function worthOf(typed: string, unit: string | undefined): number | null {
  if (typed === "%") {
    return unit === "ratio" ? 0.01 : unit === "%" || unit === "percent" ? 1 : null;
  }
  if (typed === unit) {
    return 1;
  }
  if (unit === undefined) {
    return timesIn(typed);
  }
  const isRate = unit === "" || unit.endsWith("/s");
  const [given, wanted] = [isRate ? typed.replace(/\s*\/s$/, "") : typed, unit.replace(/\/s$/, "")];
  for (const sizeIn of [bytesIn, secondsIn]) {
    const [size, one] = [sizeIn(given), unit === "" ? 1 : sizeIn(wanted)];
    if (size !== null && one !== null) {
      return size / one;
    }
  }
  // `2 G` of megabytes is hardly meant as two thousand million of them.
  const hasPrefix = (bytesIn(wanted) ?? 1) > 1;
  return wanted === "bits" ? (bitsIn(given) ?? timesIn(given)) : given === "" ? 1 : hasPrefix ? null : timesIn(given);
}
