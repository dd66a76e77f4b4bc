/** Numbers as people type them. A text that could mean two numbers is never guessed. */

import { worthOf } from "./units";

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;

/** The number in a text, or `null`. A comma is refused, because `1,000` is one in some countries and a thousand in others. */
export function numberIn(text: string): number | null {
  return DECIMAL.test(text.trim()) && Number.isFinite(Number(text)) ? Number(text) : null;
}

export interface Bounds {
  integer?: boolean | undefined;
  min?: number | undefined;
  max?: number | undefined;
  /** What 1 % is worth, if the unit does not tell. */
  percent?: number | undefined;
  /** The unit of a measured value; empty if it is not known. */
  unit?: string | undefined;
}

const WITH_UNIT = /^([+-]?[\d.]+)\s*([^\d\s.,][^\d]*)$/;

/** `60%`, `2 GB` or `10k` as the digits of the number that it stands for. Any other text stays as it is. */
function withoutUnit(text: string, { percent, unit }: Bounds): string {
  const [, digits = "", typed = ""] = WITH_UNIT.exec(text) ?? [];
  const [amount, worth] = [numberIn(digits), typed === "%" && percent ? percent : worthOf(typed, unit)];
  return amount === null || worth === null ? text : String(Number((amount * worth).toPrecision(15)));
}

/** Says how a text was read if that is not plain to see, as for `2 GB` and `1.000`. */
export function readingOf(text: string, bounds: Bounds = {}): string | null {
  const number = typedNumber(text, bounds);
  const isPlain = Number.parseFloat(text) === number && !/^[+-]?[1-9]\d{0,2}\.\d\d0$/.test(text.trim());
  const unit = bounds.unit === "ratio" ? "" : (bounds.unit ?? "");
  return typeof number !== "number" || isPlain ? null : `That is ${`${number} ${unit}`.trim()}.`;
}

/** What is wrong with a typed number, or `null`. An empty field is not wrong. */
export function numberError(value: unknown, bounds: Bounds = {}): string | null {
  const { integer, min, max } = bounds;
  const text = withoutUnit(String(value ?? "").trim(), bounds);
  const number = numberIn(text);
  if (number === null) {
    return text === "" ? null : notNumber(text, bounds);
  }
  if (integer && !/^[+-]?\d+$/.test(text)) {
    return "Write a whole number, with digits only.";
  }
  if (min !== undefined && number < min) {
    return `It must be at least ${min}.`;
  }
  const most = max ?? (integer ? Number.MAX_SAFE_INTEGER : Number.MAX_VALUE);
  return number > most ? `It must be at most ${most}.` : null;
}

function notNumber(text: string, { integer, unit }: Bounds): string {
  const share = text.endsWith("%") && unit === "" ? numberIn(text.slice(0, -1)) : null;
  if (share !== null) {
    return `Write ${share} if the values go up to 100, or ${withoutUnit(text, { unit: "ratio" })} if they go up to 1.`;
  }
  const grouped = /^[+-]?[1-9]\d{0,2}(,\d{3})+(\.\d+)?$/.test(text) ? numberIn(text.replaceAll(",", "")) : null;
  const meant = [grouped, integer ? null : numberIn(text.replace(",", "."))].filter((one) => one !== null);
  return meant.length > 0
    ? `Write it without a comma: ${meant.join(" or ")}.`
    : `Write a number${unit ? ` in ${unit}` : ""}, such as 1000${integer ? "" : " or 2.5"}.`;
}

/** The value of a number field: the number, `undefined` if it is empty, or the text itself while that is wrong. */
export function typedNumber(text: string, bounds: Bounds = {}): number | string | undefined {
  return numberError(text, bounds) ? text : (numberIn(withoutUnit(text.trim(), bounds)) ?? undefined);
}
