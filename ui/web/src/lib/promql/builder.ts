/** Queries that are put together from choices. The address keeps only their PromQL, so the choices are read back from it. */

import { OF_PACKS } from "../../../generated/packs";
import { ALL_HOSTS, type Measure, measured, NAMED } from "./measures";
import { labelName, matcher, selector } from "./quote";

export const MEASURES: Measure[] = [...Object.values(NAMED).filter(({ title }) => title), ...OF_PACKS];

/** The measures of a pack have no samples without its counter. */
export function offeredWith(counters: readonly { labels?: Record<string, string> }[]): Measure[] {
  return MEASURES.filter(({ pack }) => !pack || counters.some(({ labels }) => labels?.["pack"] === pack));
}

export interface Filter {
  label: string;
  op: "=" | "!=";
  values: string[];
}

export interface Built {
  /** It takes the place of the metric, its filters and its function. */
  measure?: Measure | undefined;
  metric: string;
  hosts: string[];
  filters: Filter[];
  /** A function over time, such as `rate`; empty for the values themselves. */
  show: string;
  /** The window of that function. */
  window: string;
  /** An aggregation such as `sum`; empty for each series by itself. */
  combine: string;
  by: string[];
  /** `topk` or `bottomk`, for five series; empty for all. */
  keep: string;
}

export const WINDOW = "$__rate_interval";
export const BLANK: Built = {
  metric: "",
  hosts: [],
  filters: [],
  show: "",
  window: WINDOW,
  combine: "",
  by: [],
  keep: "",
};

/** Filters without values are not finished, and left out. */
export function selectorOf({ metric, hosts, filters }: Built): string {
  const all: Filter[] = [{ label: "node", op: "=", values: hosts }, ...filters];
  return selector(
    metric,
    all.filter((one) => one.values.length > 0).map(({ label, values, op }) => matcher(label, values, op)),
  );
}

/** The matchers and the range of a selector in a formula. */
const SELECTOR = /\{\$hosts(?:"[^"]*"|[^"}])*\}(?:\[.*?\])?/g;

export function queryOf(built: Built): string {
  const { measure, metric, hosts, show, window, combine, by, keep } = built;
  if (!measure && !metric) {
    return "";
  }
  const eachAt = (time: string) => {
    if (measure) {
      const formula = measure.formula.replace(SELECTOR, `$&${time}`);
      return measured({ ...measure, formula }, hosts.length > 0 ? matcher("node", hosts) : ALL_HOSTS);
    }
    return show ? `${show}(${selectorOf(built)}[${window}]${time})` : selectorOf(built) + time;
  };
  const valuesAt = (time: string) => {
    const each = eachAt(time);
    const groups = by.length > 0 ? ` by (${by.map(labelName).join(", ")}) ` : "";
    return combine ? `${combine}${groups}(${each})` : each;
  };
  // The formula of a pack may have an `or`, which binds less than `and`.
  const all = measure?.pack && !combine ? `(${valuesAt("")})` : valuesAt("");
  // A plain `topk` chooses anew at each step, which draws pieces of many more than five lines.
  return keep ? `${all} and ${keep}(5, ${valuesAt(" @ end()")})` : valuesAt("");
}

const TOKEN = /"(?:[^"\\]|\\.)*"|[\w:$]+|[=!]~|!=|\S/g;

/** The choices that give this expression, or `null` if none do. */
export function builtFrom(expr: string): Built | null {
  const tokens = expr.match(TOKEN) ?? [];
  try {
    const { hosts } = guess(`any${/\{node=~?"(?:[^"\\]|\\.)*"/.exec(expr)?.[0] ?? ""}`.match(TOKEN) ?? []);
    const plain = guess([...tokens]);
    const { combine, by, keep } = plain;
    // An aggregation may also belong to the measure itself.
    const choices = [{}, { keep }, { combine, by }, { combine, by, keep }];
    const guesses = [
      ...choices.flatMap((more) => MEASURES.map((measure) => ({ ...BLANK, measure, hosts, ...more }))),
      plain,
    ];
    // Only an exact match counts, so the builder never changes the meaning of what somebody wrote.
    return guesses.find((built) => (queryOf(built).match(TOKEN) ?? []).join(" ") === tokens.join(" ")) ?? null;
  } catch {
    // A string has an escape that JSON lacks.
    return null;
  }
}

/** Reads tokens as if `queryOf` had written them. */
function guess(tokens: string[]): Built {
  const take = (...wanted: string[]) => (wanted.includes(tokens[0] ?? "") && tokens.shift()) || "";
  const word = (): string => (tokens[0]?.startsWith('"') ? JSON.parse(tokens.shift() ?? "") : (tokens.shift() ?? ""));
  const listUntil = <T>(end: string, item: () => T) => {
    const items: T[] = [];
    while (tokens.length > 0 && !take(end)) {
      take(",");
      items.push(item());
    }
    return items;
  };
  const filter = (): Filter => {
    const [label, op, text] = [word(), word(), word()];
    const choices = (text.match(/(?:[^|\\]|\\.)+/g) ?? []).map((one) => one.replace(/\\(.)/g, "$1"));
    return { label, op: op.startsWith("!") ? "!=" : "=", values: op.endsWith("~") ? [...new Set(choices)] : [text] };
  };
  const combine = take("sum", "avg", "min", "max", "count");
  const by = take("by") && take("(") ? listUntil(")", word) : [];
  take("(");
  const show = tokens[1] === "(" ? take("rate", "min_over_time", "max_over_time") : "";
  take("(");
  const isQuoted = take("{");
  const metric = word();
  const filters = isQuoted || take("{") ? listUntil("}", filter) : [];
  const hosts = filters[0]?.label === "node" && filters[0].op === "=" ? (filters.shift()?.values ?? []) : [];
  const window = show && take("[") ? word() : WINDOW;
  return {
    metric,
    hosts,
    filters,
    show,
    window,
    combine,
    by,
    keep: tokens.find((one) => one === "topk" || one === "bottomk") ?? "",
  };
}

/** The unit that all these expressions have, if the builder can read them: by their counter, or by the name of their metric. */
export function likelyUnit(exprs: readonly string[], counterUnits: Record<string, string>): string {
  const units = exprs
    .filter((expr) => expr.trim())
    .map((expr) => {
      const { measure, metric, show, combine } = builtFrom(expr) ?? BLANK;
      const named = ENDINGS.find(([ending]) => ending.test(metric))?.[1] ?? "";
      const unit = measure?.unit || (Object.hasOwn(counterUnits, metric) && counterUnits[metric]) || named;
      // Seconds per second are a share of the time.
      return combine === "count" ? "" : show !== "rate" ? unit : unit === "s" ? "ratio" : `${unit}/s`;
    });
  return new Set(units).size === 1 ? (units[0] ?? "") : "";
}

/** The measure or the metric of an expression, if the builder could have written it. */
export function subjectOf(expr: string): string | undefined {
  const built = builtFrom(expr);
  return built?.measure?.title ?? built?.metric;
}

/** `avg(CPU)` for a combined measure, whose formula is too long for a legend. */
export function shortened(expr: string): string {
  const { measure, combine } = builtFrom(expr) ?? BLANK;
  return measure && combine ? `${combine}(${measure.title})` : expr;
}

/** A title for a graph of these expressions: their metrics, if the builder could have written them. */
export function likelyTitle(exprs: readonly string[]): string {
  const names = exprs.filter((expr) => expr.trim()).map((expr) => subjectOf(expr) ?? expr);
  return [...new Set(names)].join(", ").slice(0, 80);
}

const ENDINGS: [RegExp, string][] = [
  [/_bytes(_total)?$/, "bytes"],
  [/_time(stamp)?_seconds$/, ""],
  [/_seconds(_total)?$/, "s"],
  [/_ratio$/, "ratio"],
  [/_celsius$/, "°C"],
  [/_hertz$/, "Hz"],
];
