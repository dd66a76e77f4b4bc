/** Finds the options and the values of a dashboard's variables. */

import type { Series } from "../promql/answer";
import { sorted } from "../sort";
import { type Binding, type Bindings, expandPattern, expandQuery, namesIn } from "./interpolate";
import type { Variable } from "./types";

/** The value that means all options, in documents and in the address. */
export const ALL = "$__all";

/** A request for the values of a label. An empty selector means all series. With `query`, it is for that query's results. */
export interface Lookup {
  label: string;
  selector: string;
  query?: string;
}

export interface VariableState {
  variable: Variable;
  /** `undefined` until they are read. */
  options: string[] | undefined;
  /** What its input shows. It may be `ALL`. */
  chosen: string[];
  problem?: string;
}

export interface Resolved {
  states: VariableState[];
  /** Only of the variables whose values are known. */
  bindings: Bindings;
  lookups: Lookup[];
}

export function isTextBox({ label, query, values }: Variable): boolean {
  return !label && !query && !values?.length;
}

export function isSameLookup(one: Lookup, other: Lookup): boolean {
  return one.label === other.label && one.selector === other.selector && one.query === other.query;
}

/** What a variable offers for the results of its query. Without a label, these are the lines that Grafana's patterns expect. */
export function optionsIn(series: Series[], label: string): string[] {
  return series.flatMap(({ labels, points }) => {
    const [at, value] = points[0] ?? [];
    const { __name__: metric = "", ...others } = labels;
    const pairs = Object.keys(others)
      .sort()
      .map((name) => `${name}="${others[name]}"`);
    return label ? labels[label] || [] : `${metric}{${pairs.join(",")}} ${value} ${at}`;
  });
}

function parentsOf({ name, of, query, pattern }: Variable): string[] {
  return namesIn([of, query, pattern].join(" ")).filter((one) => one !== name);
}

/** The variables whose options depend on this one, also through others. */
export function dependentsOf(name: string, variables: Variable[]): string[] {
  const found = new Set([name]);
  for (const parent of found) {
    for (const child of variables.filter((one) => parentsOf(one).includes(parent))) {
      found.add(child.name);
    }
  }
  return [...found].slice(1);
}

/** A pattern of a document. The API takes flags such as `(?i)` at its start, which JavaScript wants separately. */
export function regexOf(pattern: string): RegExp | null {
  const [start = "", flags = ""] = /^\(\?([ims]+)\)/.exec(pattern) ?? [];
  try {
    return new RegExp(pattern.slice(start.length).replaceAll("(?P<", "(?<"), flags);
  } catch {
    return null;
  }
}

function filtered(values: string[], pattern: RegExp): string[] {
  return values.flatMap((value) => {
    const found = pattern.exec(value);
    return found ? [found.groups?.["value"] ?? found[1] ?? value] : [];
  });
}

/** What the address asks for stays even if it is no option: a link to one host must never show another. */
function chosenOf(variable: Variable, asked: string[], options: string[] | undefined): string[] | null {
  const fitted = (values: string[]) =>
    variable.all && values.includes(ALL) ? [ALL] : variable.multi ? values : values.slice(0, 1);
  if (asked.length > 0) {
    return fitted(asked);
  }
  if (isTextBox(variable)) {
    return [variable.default?.[0] ?? ""];
  }
  if (!options) {
    return null;
  }
  const defaults = (variable.default ?? []).filter((one) => (one === ALL ? variable.all : options.includes(one)));
  return defaults.length > 0 ? fitted(defaults) : variable.all ? [ALL] : options.slice(0, 1);
}

function bindingOf(variable: Variable, chosen: string[], options: string[] | undefined): Binding | undefined {
  const isPattern = Boolean(variable.multi || variable.all);
  if (!variable.all || chosen[0] !== ALL) {
    return { values: chosen, isPattern };
  }
  return variable.all_value
    ? { values: options ?? [], isPattern, isAll: true, verbatim: variable.all_value }
    : options && { values: options, isPattern, isAll: true };
}

/**
 * Resolves as many variables as the answers so far allow. `lookups` names what has to be read; with those answers the next call
 * gets further. `answer` gives `undefined` for what is not read yet.
 */
export function resolveVariables(
  variables: Variable[],
  asked: (name: string) => string[],
  answer: (lookup: Lookup) => string[] | Error | undefined,
): Resolved {
  const bindings = new Map<string, Binding>();
  const states = new Map<Variable, VariableState>();
  const lookups: Lookup[] = [];

  const optionsOf = (variable: Variable): string[] | Error | undefined => {
    const parents = variables.filter(({ name }) => parentsOf(variable).includes(name));
    const blocked = parents.map(stateOf).filter((state) => !bindings.has(state.variable.name));
    if (blocked.length > 0) {
      const problem = blocked.find((state) => state.problem)?.problem;
      return problem ? new Error(problem) : undefined;
    }
    // Grafana lets a variable name itself. It has no value yet, so it stands for any.
    const known = new Map(bindings).set(variable.name, { values: [], isPattern: true, verbatim: ".*" });
    const pattern = regexOf(expandPattern(variable.pattern ?? "", known));
    if (!pattern) {
      return new Error(`The pattern of ${variable.name} is not a regular expression.`);
    }
    if (!variable.label && !variable.query) {
      return [...new Set(filtered(variable.values ?? [], pattern))];
    }
    const lookup = {
      label: variable.label ?? "",
      selector: expandQuery(variable.of ?? "", known),
      ...(variable.query && { query: expandQuery(variable.query, known) }),
    };
    if (!lookups.some((one) => isSameLookup(one, lookup))) {
      lookups.push(lookup);
    }
    const found = answer(lookup);
    return Array.isArray(found) ? sorted([...new Set(filtered(found, pattern))], (one) => one, false) : found;
  };

  const stateOf = (variable: Variable): VariableState => {
    const known = states.get(variable);
    if (known) {
      return known;
    }
    // Only a circle of variables comes back here before the real state is set.
    states.set(variable, { variable, options: undefined, chosen: [], problem: `${variable.name} depends on itself.` });
    const found = optionsOf(variable);
    const options = found instanceof Error ? undefined : found;
    const chosen = chosenOf(variable, asked(variable.name), options);
    const binding = chosen && bindingOf(variable, chosen, options);
    if (binding) {
      bindings.set(variable.name, binding);
    }
    const state = {
      variable,
      options,
      chosen: chosen ?? [],
      ...(found instanceof Error && { problem: found.message }),
    };
    states.set(variable, state);
    return state;
  };

  return { states: variables.map(stateOf), bindings, lookups };
}

/** The choice after a click in a list of several values: All replaces the others, and another one replaces All. */
export function withoutOverlap(next: string[]): string[] {
  return next.at(-1) === ALL ? [ALL] : next.filter((one) => one !== ALL);
}
