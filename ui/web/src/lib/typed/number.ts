/** Numbers as people type them. A text that could mean two numbers is never guessed. */

const DECIMAL = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;

/** The number in a text, or `null`. A comma is refused, because `1,000` is one in some countries and a thousand in others. */
export function numberIn(text: string): number | null {
  return DECIMAL.test(text.trim()) && Number.isFinite(Number(text)) ? Number(text) : null;
}

export interface Bounds {
  integer?: boolean | undefined;
  min?: number | undefined;
  max?: number | undefined;
  /** What 1 % is worth. Without it, a `%` is refused. */
  percent?: number | undefined;
}

/** `60%` as the digits of the number that it stands for. Any other text stays as it is. */
function withoutPercent(text: string, { percent }: Bounds): string {
  const share = percent !== undefined && text.endsWith("%") ? numberIn(text.slice(0, -1)) : null;
  return share === null ? text : String(Number((share * (percent ?? 1)).toPrecision(12)));
}

/** What is wrong with a typed number, or `null`. An empty field is not wrong. */
export function numberError(value: unknown, bounds: Bounds = {}): string | null {
  const { integer, min, max } = bounds;
  const text = withoutPercent(String(value ?? "").trim(), bounds);
  const number = numberIn(text);
  if (number === null) {
    return text === "" ? null : notNumber(text, integer);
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

function notNumber(text: string, integer = false): string {
  const grouped = /^[+-]?[1-9]\d{0,2}(,\d{3})+(\.\d+)?$/.test(text) ? numberIn(text.replaceAll(",", "")) : null;
  const meant = [grouped, integer ? null : numberIn(text.replace(",", "."))].filter((one) => one !== null);
  return meant.length > 0
    ? `Write it without a comma: ${meant.join(" or ")}.`
    : `Write a number, such as 1000${integer ? "" : " or 2.5"}.`;
}

/** The value of a number field: the number, `undefined` if it is empty, or the text itself while that is wrong. */
export function typedNumber(text: string, bounds: Bounds = {}): number | string | undefined {
  return numberError(text, bounds) ? text : (numberIn(withoutPercent(text.trim(), bounds)) ?? undefined);
}
