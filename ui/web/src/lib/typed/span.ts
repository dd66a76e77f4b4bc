/** Durations as people type them, and as the page writes them: `5 minutes`, `2 h 5 min`, `1.5 hours`. */

const UNITS: [symbol: string, ms: number, names: RegExp][] = [
  ["w", 604_800_000, /^(w|weeks?)$/i],
  ["d", 86_400_000, /^(d|days?)$/i],
  ["h", 3_600_000, /^(h|hrs?|hours?)$/i],
  ["m", 60_000, /^(m|mins?|minutes?)$/i],
  ["s", 1000, /^(s|secs?|seconds?)$/i],
  ["ms", 1, /^(ms|milliseconds?)$/i],
];

/** A duration in ms, or `null` if the text is none. */
export function parseSpan(text: string): number | null {
  const parts = [...text.trim().matchAll(/(\d+(?:\.\d+)?)\s*([a-z]+)\s*(?:and\s+)?/giy)];
  if (parts.length === 0 || parts.map(([whole]) => whole).join("") !== text.trim()) {
    return null;
  }
  let sum = 0;
  for (const [, amount, name = ""] of parts) {
    const size = UNITS.find(([, , names]) => names.test(name))?.[1];
    // Other tools write months as `M`.
    if (size === undefined || name === "M") {
      return null;
    }
    sum += Number(amount) * size;
  }
  return sum;
}

/** A typed duration as the API takes it: `5 minutes` is `5m`. Any other text stays, so that the API says what is wrong. */
export function typedSpan(text: string): string {
  const ms = parseSpan(text);
  let rest = Math.round(ms ?? 0);
  if (ms === null || Math.abs(ms - rest) > 1e-4 || /^(\d+(ms|s|m|h|d|w))+$/.test(text)) {
    return text;
  }
  let written = "";
  for (const [symbol, size] of UNITS) {
    written += rest >= size ? `${Math.floor(rest / size)}${symbol}` : "";
    rest %= size;
  }
  return written || "0s";
}
