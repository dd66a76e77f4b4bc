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

/** The items with equal keys together, in the order of their first items. */
export function groupsOf<T>(items: readonly T[], keyOf: (item: T) => unknown): [T, ...T[]][] {
  const groups = new Map<string, [T, ...T[]]>();
  for (const item of items) {
    const key = JSON.stringify(keyOf(item));
    const group = groups.get(key);
    if (group) {
      group.push(item);
    } else {
      groups.set(key, [item]);
    }
  }
  return [...groups.values()];
}
