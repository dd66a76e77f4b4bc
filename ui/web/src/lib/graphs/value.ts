/** Values with their units, short enough for an axis and exact enough to compare. */

import { agoText, inputText, type Zone } from "../time";

const BINARY = ["", "Ki", "Mi", "Gi", "Ti", "Pi"];
const DECIMAL: [number, string][] = [
  [1e15, " P"],
  [1e12, " T"],
  [1e9, " G"],
  [1e6, " M"],
  [1e3, " k"],
];

/** Units of time: from how many seconds on each is used, and its length. */
const TIMES: [number, number, string][] = [
  [172_800, 86_400, " d"],
  [7200, 3600, " h"],
  [120, 60, " min"],
  [1, 1, " s"],
  [1e-3, 1e-3, " ms"],
  [1e-6, 1e-6, " µs"],
  [1e-9, 1e-9, " ns"],
];

/** The units that the page converts. Any other word is written behind the number. */
export const UNITS = ["%", "ratio", "bytes", "bytes/s", "bits", "bits/s", "s", "ms", "/s", "Hz", "°C"];

/** The unit of a value that is 1 or 0. */
export const YES_OR_NO = "yes/no";

/** Words for a number without a unit. With `none`, it has no prefix either: a year or a port. */
const PLAIN = ["", "short", "load", "none", YES_OR_NO];

/** Units of Unix times: how many ms each has. */
export const MOMENTS = new Map(Object.entries({ date: 1000, "date-ms": 1, ago: 1000, "ago-ms": 1 }));
/** The end of the year 9999, in ms. */
const MOMENT_MAX = 253_402_200_000_000;

/** Multiples of other units. A large value is converted, so that it gets no second prefix as in `20 kMiB`. */
const MULTIPLES = new Map<string, [factor: number, unit: string]>([
  ...BINARY.slice(1).map((prefix, at): [string, [number, string]] => [`${prefix}B`, [1024 ** (at + 1), "bytes"]]),
  ...DECIMAL.flatMap(([factor, prefix]) =>
    ["B", "bit", "W", "Wh"].map((unit): [string, [number, string]] => [prefix.trim() + unit, [factor, unit]]),
  ),
  ...TIMES.filter(([, length]) => length !== 1).map(([, length, name]): [string, [number, string]] => [
    name.trim(),
    [length, "s"],
  ]),
]);

/** Round steps for an axis of seconds. */
const TIME_STEPS = [
  ...[1e-9, 1e-8, 1e-7, 1e-6, 1e-5, 1e-4, 1e-3, 0.01, 0.1, 1].flatMap((one) =>
    [1, 2, 5].map((by) => Number((one * by).toPrecision(1))),
  ),
  ...[10, 20, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 43_200],
  ...Array.from({ length: 12 }, (_, power) => [1, 2, 5].map((days) => days * 10 ** power * 86_400)).flat(),
];

export function isBytes(unit: string): boolean {
  return unit === "bytes" || unit === "B";
}

/** Steps between the labels of an axis that give round numbers: for bytes 256 MiB, not 250 MB. `null` if any step does. */
export function axisSteps(unit: string): number[] | null {
  if (unit === "s" || unit === "seconds") {
    return TIME_STEPS;
  }
  return isBytes(unit.replace(/\/s$/, "")) ? Array.from({ length: 64 }, (_, power) => 2 ** power) : null;
}

/** A value as the number that is shown, and the unit behind it. A decimal prefix is that of the value `largest`. */
function scaled(value: number, unit: string, largest = value): [number, string] {
  if (unit.endsWith("/s")) {
    const [number, rest] = scaled(value, unit.slice(0, -2), largest);
    return [number, `${rest || " "}/s`];
  }
  const size = Math.abs(value);
  if (isBytes(unit)) {
    const power = size < 1024 ? 0 : Math.min(BINARY.length - 1, Math.floor(Math.log2(size) / 10));
    return [value / 1024 ** power, ` ${BINARY[power]}B`];
  }
  if (unit === "s" || unit === "seconds") {
    const [, length, name] = TIMES.find(([least]) => size >= least) ?? [0, 1, " s"];
    return [value / length, name];
  }
  if (unit === "ms") {
    return size < 1000 ? [value, " ms"] : scaled(value / 1000, "s");
  }
  if (unit === "%" || unit === "percent" || unit === "ratio") {
    return [unit === "ratio" ? value * 100 : value, " %"];
  }
  const top = value === 0 || unit === "none" ? 0 : Math.abs(largest);
  if (unit === "bits" || unit === "Hz") {
    const [by, prefix] = DECIMAL.find(([one]) => top >= one) ?? [1, " "];
    return [value / by, prefix + (unit === "bits" ? "bit" : unit)];
  }
  // Four digits need no prefix.
  const [by, prefix] = (top >= 10_000 && DECIMAL.find(([one]) => top >= one)) || [1, ""];
  const [factor, base] = MULTIPLES.get(unit) ?? [];
  if (prefix && factor && base) {
    const [times, name] = DECIMAL.find(([one]) => top * factor >= one) ?? [1, " "];
    return base === "bytes" || base === "s" ? scaled(value * factor, base) : [(value * factor) / times, name + base];
  }
  return [value / by, PLAIN.includes(unit) ? prefix : `${prefix || " "}${unit}`];
}

/** Four digits, three below 1, or all before the decimal point. More if the value would look like a round number that it is not: 99.996. */
function digits(value: number): string {
  if (Math.abs(value) >= 1000) {
    return String(Math.round(value));
  }
  // Only close to 1 or 100 do the last digits matter: 99.9996 % is not all.
  const isNearlyWhole = [1, 100].includes(Number(value.toPrecision(5)));
  const rounded = [...(Math.abs(value) < 1 ? [3] : []), 4, 5, ...(isNearlyWhole ? [6, 7] : [])].map((count) =>
    Number(value.toPrecision(count)),
  );
  return String(rounded.find((one) => one === value || !isRound(one)) ?? rounded[0]);
}

function isRound(value: number): boolean {
  return Number(value.toPrecision(2)) === value;
}

/** A value with its unit: `0.61`, `512 MiB`, `12.3 k`. */
export function valueText(
  value: number | null | undefined,
  unit = "",
  decimals?: number | null,
  zone: Zone = "local",
): string {
  if (value === null || value === undefined || Number.isNaN(value)) {
    return "–";
  }
  if (!Number.isFinite(value)) {
    return value > 0 ? "∞" : "-∞";
  }
  if (unit === YES_OR_NO && (value === 0 || value === 1)) {
    return value ? "yes" : "no";
  }
  const moment = value * (MOMENTS.get(unit) ?? Number.NaN);
  if (Math.abs(moment) < MOMENT_MAX) {
    return unit.startsWith("ago") ? agoText(moment, Date.now()) : inputText(moment, zone).replace("T", " ");
  }
  const [number, rest] = scaled(value, MOMENTS.has(unit) ? "" : unit);
  return (typeof decimals === "number" ? number.toFixed(Math.max(0, Math.min(20, decimals))) : digits(number)) + rest;
}

/** The labels of an axis. They share their decimal prefix: `0, 5 k, 10 k`. */
export function axisTexts(values: readonly number[], unit: string, zone: Zone): string[] {
  const largest = Math.max(...values.map(Math.abs));
  return values.map((value) => {
    const [number, rest] = scaled(value, unit, largest);
    return MOMENTS.has(unit) || unit === YES_OR_NO ? valueText(value, unit, null, zone) : digits(number) + rest;
  });
}

/** A value that a person has entered, with all of its digits. */
export function exactText(value: number, unit = ""): string {
  if (unit === YES_OR_NO) {
    return valueText(value, unit);
  }
  const [number, rest] = scaled(value, unit);
  const text = String(Number(number.toPrecision(12)));
  return text.length <= 8 ? text + rest : `${value} ${unit}`.trim();
}

/** The number that was typed; `null` if it is none. */
export function numberIn(text: string): number | null {
  const value = Number(text);
  return text.trim() !== "" && Number.isFinite(value) ? value : null;
}

/** A count with thin spaces: `12 345`. */
export function countText(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(\d{3})+(?!\d))/g, "\u202f");
}

/** `1 node`, `3 nodes`. */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${countText(count)} ${count === 1 ? one : many}`;
}

/** The first of several names: `web01, web02, web03 and 2 more`. */
export function listText(names: readonly string[], max = 3): string {
  const shown = names.slice(0, max).join(", ");
  return names.length > max ? `${shown} and ${countText(names.length - max)} more` : shown;
}

/** `512 MiB` */
export function bytesText(bytes: number): string {
  return valueText(bytes, "bytes");
}
