/** The value by which rows of a table are sorted. Unknown values come last in both directions. */
export type Key = string | number | null | undefined;

// `localeCompare` with options would make a collator for each of ten thousand rows, many times.
const NATURAL = new Intl.Collator("en", { numeric: true });

/** Sorts rows by their keys. Numbers within names count as numbers: `web2` comes before `web10`. */
export function sorted<T>(rows: readonly T[], keyOf: (row: T) => Key, isDown: boolean): T[] {
  const isKnown = (key: Key) => key !== null && key !== undefined && key !== "";
  return [...rows].sort((one, other) => {
    const [a, b] = [keyOf(one), keyOf(other)];
    if (!isKnown(a) || !isKnown(b)) {
      return Number(isKnown(b)) - Number(isKnown(a));
    }
    const order = typeof a === "number" && typeof b === "number" ? a - b : NATURAL.compare(String(a), String(b));
    return isDown ? -order : order;
  });
}
