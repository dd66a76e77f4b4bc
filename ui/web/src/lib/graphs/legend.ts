import { valueText } from "./value";

/** About how many digits wide the values of a line are, judged by twenty of them. */
export function roomFor(line: readonly (number | null | undefined)[], unit: string, decimals?: number | null): number {
  const values = line.filter((value) => typeof value === "number");
  const some = values.reverse().filter((_, at) => at % Math.ceil(values.length / 20) === 0);
  return Math.max(5, ...some.map((value) => valueText(value, unit, decimals).length));
}

/**
 * Which series are hidden after a click on one in the legend: all others, or none if it was shown alone already. With
 * `isToggle` the click hides or shows that series only.
 */
export function hiddenAfter(
  hidden: ReadonlySet<string>,
  labels: readonly string[],
  clicked: string,
  isToggle: boolean,
): Set<string> {
  if (isToggle) {
    const next = new Set(hidden);
    if (!next.delete(clicked)) {
      next.add(clicked);
    }
    return next;
  }
  const isAlone = hidden.size === labels.length - 1 && !hidden.has(clicked);
  return new Set(isAlone ? [] : labels.filter((label) => label !== clicked));
}

/** The series that the address hides. If those that it shows alone are gone, all are shown. */
export function hiddenIn(params: URLSearchParams, labels: readonly string[]): Set<string> {
  const [only, hide] = [params.getAll("only"), params.getAll("hide")];
  const isOnly = labels.some((label) => only.includes(label));
  return new Set(labels.filter((label) => (isOnly ? !only.includes(label) : hide.includes(label))));
}

/** The address names the shown or the hidden series, whichever are fewer. */
export function withHidden(params: URLSearchParams, labels: readonly string[], hidden: ReadonlySet<string>) {
  const shown = labels.filter((label) => !hidden.has(label));
  const named =
    shown.length > 0 && shown.length <= hidden.size
      ? shown.map((label) => ["only", label])
      : [...hidden].map((label) => ["hide", label]);
  return new URLSearchParams([...[...params].filter(([key]) => key !== "only" && key !== "hide"), ...named]);
}

/** Puts the lines that are 0 all the time last, so that they don't push the others out of sight. */
export function zerosLast(
  rows: readonly number[],
  values: readonly (readonly (number | null | undefined)[])[],
): number[] {
  const isZero = (row: number) => Number(!values[row]?.some(Boolean));
  return rows.toSorted((one, other) => isZero(one) - isZero(other));
}

/** Leaves out the lines that are 0 all the time, unless all are: an empty legend would not tell what the graph shows. */
export function withoutZeros(rows: number[], values: readonly (readonly (number | null | undefined)[])[]): number[] {
  const others = rows.filter((row) => values[row]?.some(Boolean));
  return others.length > 0 ? others : rows;
}

/** Orders lines by their last values: the highest first, or the lowest if a trigger compares with `<` or `==`, as in `up == 0`. */
export function nearestFirst(rows: readonly number[], lasts: readonly (number | null)[], op: string): number[] {
  const rank = (row: number) => (/^[<=]/.test(op) ? (lasts[row] ?? Infinity) : -(lasts[row] ?? -Infinity));
  return rows.toSorted((one, other) => rank(one) - rank(other) || 0);
}
