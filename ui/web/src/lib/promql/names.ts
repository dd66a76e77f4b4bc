import { shortened } from "./builder";
import { type Labels, matcher, selector } from "./quote";

export interface Named {
  labels: Labels;
  /** A template such as `{{node}} read`. */
  legend?: string | null | undefined;
  expr: string;
}

/** A label that the series lacks gives no text, as in Grafana. */
export function legendText(template: string, labels: Labels): string {
  return template.replace(/\{\{([^{}]*)\}\}/g, (_, name: string) =>
    Object.hasOwn(labels, name.trim()) ? (labels[name.trim()] ?? "") : "",
  );
}

/** A series with all its labels: `up{node="web01"}`. */
export function fullName({ __name__: metric = "", ...labels }: Labels): string {
  const pairs = Object.entries(labels).sort(([a], [b]) => a.localeCompare(b));
  return selector(
    metric,
    pairs.map(([label, value]) => matcher(label, [value])),
  );
}

/** The letter by which the page calls a query. */
export function letterOf(index: number): string {
  return String.fromCharCode(65 + index);
}

/** Labels that usually follow from the host come last, so that they are left out. */
const RANKS = new Map(Object.entries({ node: -3, __name__: -2, mountpoint: -1, instance: 1, cluster: 2, job: 3 }));

/** The labels that are needed to tell these series apart. */
function telling(series: readonly Labels[]): string[] {
  const all = [...new Set(series.flatMap(Object.keys))];
  all.sort((a, b) => (RANKS.get(a) ?? 0) - (RANKS.get(b) ?? 0) || a.localeCompare(b));
  const needed: string[] = [];
  let most = 1;
  for (const label of all) {
    const count = new Set(series.map((one) => JSON.stringify([...needed, label].map((name) => one[name])))).size;
    if (count > most) {
      most = count;
      needed.push(label);
    }
  }
  return needed.length > 0 ? needed : all.slice(0, 1);
}

function valuesText(names: readonly string[], labels: Labels): string {
  const values = names.map((label) => {
    const value = labels[label] ?? "";
    return /^\d+$/.test(value) ? `${label} ${value}` : value;
  });
  return values.filter(Boolean).join(" ");
}

/** A name for each series: its legend, or else the values that tell it from the others. Names may repeat. */
export function plainNames(series: readonly Named[]): string[] {
  const shown = new Map<string, string[]>();
  for (const expr of new Set(series.map((one) => one.expr))) {
    shown.set(expr, telling(series.filter((one) => one.expr === expr).map((one) => one.labels)));
  }
  return series.map(({ labels, legend, expr }) => {
    const name = legendText(legend ?? "", labels).trim() || valuesText(shown.get(expr) ?? [], labels);
    // Some authors write `{{ input }}` for a sum without labels, and mean the word.
    return name || legend?.replace(/[{}]/g, "").trim() || shortened(expr);
  });
}

/** Adds to the names that repeat the values that tell their series apart: `used · Eden`. */
function qualified(names: readonly string[], series: readonly Labels[]): string[] {
  const result = [...names];
  const groups = new Map<string, number[]>();
  for (const [at, name] of names.entries()) {
    groups
      .set(name, groups.get(name) ?? [])
      .get(name)
      ?.push(at);
  }
  for (const [name, group] of [...groups].filter(([, { length }]) => length > 1)) {
    const all = group.map((at) => series[at] ?? {});
    const differing = telling(all).filter((label) => all.some((one) => one[label] !== all[0]?.[label]));
    for (const at of group) {
      result[at] = [name, valuesText(differing, series[at] ?? {})].filter(Boolean).join(" · ");
    }
  }
  return result;
}

/** Makes names that repeat differ: by the labels of their series, or else by a number. */
export function distinct(names: readonly string[], series: readonly Labels[] = []): string[] {
  const taken = new Set<string>();
  return qualified(names, series).map((name) => {
    let free = name;
    for (let count = 2; taken.has(free); count += 1) {
      free = `${name} (${count})`;
    }
    taken.add(free);
    return free;
  });
}
