/** Puts people's names and values into PromQL, so that they stay text. */

export type Labels = Record<string, string>;

/** A string literal. PromQL knows all the escapes of JSON. */
export function quoted(text: string): string {
  return JSON.stringify(text);
}

/** A text as it stands between double quotes. */
export function escaped(text: string): string {
  return quoted(text).slice(1, -1);
}

/** A regular expression that matches only this text. It still has to be `quoted`. */
export function regexEscaped(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

export function labelName(label: string): string {
  return /^[a-z_]\w*$/i.test(label) ? label : quoted(label);
}

/** `node="a"`, or `node=~"a|b"` for several values. */
export function matcher(label: string, values: readonly string[], op: "=" | "!=" = "="): string {
  return values.length > 1
    ? `${labelName(label)}${op[0]}~${quoted(values.map(regexEscaped).join("|"))}`
    : `${labelName(label)}${op}${quoted(values[0] ?? "")}`;
}

const KEYWORD =
  /^(inf|nan|and|or|unless|atan2|bool|on|ignoring|group(_left|_right)?|by|without|offset|sum|avg|min|max|count)$/i;

/** Whether the name of a metric needs no quotes. Without them `a-b` is a subtraction, and `inf` a number. */
export function isBare(metric: string): boolean {
  return /^[a-z_:][\w:]*$/i.test(metric) && !KEYWORD.test(metric);
}

export function selector(metric: string, matchers: readonly string[] = []): string {
  if (!isBare(metric)) {
    return `{${[...(metric ? [quoted(metric)] : []), ...matchers].join(", ")}}`;
  }
  return matchers.length > 0 ? `${metric}{${matchers.join(", ")}}` : metric;
}
