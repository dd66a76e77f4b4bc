import type { Schemas } from "../../api/client";
import { exactText, numberIn } from "../graphs/value";
import { parseSpan, spanText } from "../time";
import { typedSpan } from "../typed/span";
import { clustersOf } from "./clusters";

export type Trigger = Schemas["Trigger"];
type Event = Schemas["Event"];

/** `load1 > 2.5 for 10 s on each series`: what a trigger waits for, in words. */
export function conditionText(trigger: Trigger, units: Record<string, string> = {}): string {
  const one = (condition: Schemas["Condition"]) => {
    const instance = condition.instance ? `{${condition.instance}}` : "";
    const threshold = exactText(condition.threshold, units[condition.counter] ?? "");
    return `${condition.counter}${instance} ${condition.op} ${threshold}`;
  };
  const all = trigger.expr?.trim() ?? (trigger.when ?? []).map(one).join(trigger.match === "all" ? " and " : " or ");
  const span = parseSpan(trigger.for ?? "0s") ?? 0;
  const over = trigger.aggregate && trigger.aggregate !== "each" ? `${trigger.aggregate} of ` : "";
  const silence = typeof trigger.no_data === "object" ? parseSpan(trigger.no_data.fire_after) : null;
  const held = span > 0 ? ` for ${spanText(span)}` : "";
  return `${over}${all}${held}${silence ? `, or no data for ${spanText(silence)}` : ""}`;
}

/** The counters that a trigger watches. */
export function countersOf(trigger: Trigger): string[] {
  return [...new Set(trigger.when?.map(({ counter }) => counter))];
}

/** Whether each typed word is in the name, state, clusters, condition, description or labels of a trigger. */
export function fitsWords(trigger: Trigger, state: string | undefined, typed: string): boolean {
  const { name, expr, description, enabled, labels = {} } = trigger;
  const pairs = Object.entries(labels).map((pair) => pair.join("="));
  const parts = [
    name,
    enabled === false ? "disabled" : state,
    ...clustersOf(trigger),
    description,
    expr,
    ...countersOf(trigger),
    ...pairs,
  ];
  const text = parts.join(" ").toLowerCase();
  return typed.split(/\s+/).every((word) => text.includes(word.toLowerCase()));
}

/** How a trigger combines the series of a cluster into one value, such as `avg`; `null` if it compares each series by itself. */
export function acrossOf({ aggregate }: Trigger): string | null {
  return aggregate && aggregate !== "each" ? aggregate : null;
}

/** A value that a trigger compares with, drawn as a line across a graph. */
export interface Threshold {
  value: number;
  label: string;
  /** Whether the trigger recovers there, instead of firing. */
  soft?: boolean;
}

/** The values of one counter at which a trigger fires, and those at which it recovers if they differ. */
export function thresholdsOf(trigger: Trigger, counter: string, unit: string, subject = "fires"): Threshold[] {
  const conditions = (trigger.when ?? []).filter((one) => one.counter === counter);
  return conditions.flatMap(({ op, threshold, recover = null }) => [
    { value: threshold, label: `${subject} ${op} ${exactText(threshold, unit)}` },
    ...(recover === null ? [] : [{ value: recover, label: `resolves at ${exactText(recover, unit)}`, soft: true }]),
  ]);
}

/**
 * The trigger with other thresholds, in the order of `when`, and another `for`. If some of the texts cannot be read, `wrong` has
 * their places; that of `for` is the last.
 */
export function triedAs(trigger: Trigger, thresholds: readonly string[], held: string): Trigger | { wrong: number[] } {
  const values = thresholds.map(numberIn);
  const wrong = [...values, parseSpan(held)].flatMap((value, at) => (value === null ? [at] : []));
  const when = trigger.when?.map((one, at) => ({ ...one, threshold: values[at] ?? one.threshold }));
  return wrong.length > 0 ? { wrong } : { ...trigger, for: typedSpan(held.trim()), when };
}

/** The states of triggers and of their series, the most urgent first. */
export const WORST_FIRST: readonly Schemas["Standing"][] = [
  "firing",
  "no-data",
  "recovering",
  "pending",
  "waiting",
  "ok",
];

export function worstOf(states: readonly { state: string }[]): string | undefined {
  return WORST_FIRST.find((state) => states.some((one) => one.state === state));
}

/** A firing after which nothing was done: its run failed, or there was none. */
export interface Mishap {
  node: string | null;
  run: number | null;
  /** When it fired. */
  at: number;
  text: string;
}

/** The last firing of a trigger, or of each of its nodes, if nothing was done after it. */
export function mishapsOf(state: Schemas["TriggerState"]): Mishap[] {
  return state.firings.flatMap<Mishap>(({ node = null, run = null, run_state, run_reason, refused, fired }) => {
    const at = fired ? Date.parse(fired) : 0;
    if (run !== null && run_state === "failed") {
      return [{ node, run, at, text: `run ${run} failed${run_reason ? `: ${run_reason}` : ""}` }];
    }
    return run === null && refused ? [{ node, run, at, text: `no run followed: ${refused}` }] : [];
  });
}

/**
 * The last firing of a trigger, if nothing was done after it. A firing that is held back does not count: its run is the one of
 * the firing before.
 */
export function lastMishap(state: Schemas["TriggerState"]): Mishap | undefined {
  const firings = state.firings.filter((firing) => !firing.held_back);
  return mishapsOf({ ...state, firings }).sort((a, b) => b.at - a.at)[0];
}

export interface Past {
  from: number;
  to: number;
  state: "pending" | "firing";
  node: string | null;
}

/** The state of a trigger lists only this many firings, the newest. */
export const FIRINGS_TOLD = 50;

/** A firing whose end is not known yet. */
interface Open {
  from: number;
  /** When the trigger was first changed since then. The change may have ended the firing without an event. */
  changed: number | null;
  /** How many alerts fire there. */
  alerts: number;
}

/**
 * The times in which a trigger fired, from its events (the newest first), each with the time of `for` before it. A
 * firing that has not ended, according to `state`, reaches to `now`.
 */
export function bandsOf(
  trigger: Trigger,
  events: readonly Event[],
  state: Schemas["TriggerState"] | undefined,
  now: number,
): Past[] {
  const held = parseSpan(trigger.for ?? "0s") ?? 0;
  const open = new Map<string, Open>();
  const bands: Past[] = [];
  const end = (node: string, to: number) => {
    const from = open.get(node)?.from;
    if (from !== undefined) {
      bands.push({ from, to, state: "firing", node: node || null });
      open.delete(node);
    }
  };
  for (const event of [...events].reverse()) {
    if (event.name !== trigger.name) {
      continue;
    }
    // Without a host or a cluster, these have the broad type of a firing or a recovery, but are neither.
    if (event.fact?.type === "incident-opened" || event.fact?.type === "incident-ended") {
      continue;
    }
    const at = Date.parse(event.at);
    const node = trigger.per === "node" || trigger.per === "series" ? (event.fact?.host ?? "") : "";
    // The alerts of a host share one band, which ends with the last of them.
    const shared = trigger.per === "series" ? open.get(node) : undefined;
    if (shared && event.type === "trigger-fired") {
      shared.alerts += 1;
    } else if (shared && shared.alerts > 1 && event.type === "trigger-recovered") {
      shared.alerts -= 1;
    } else if (event.type === "trigger-fired") {
      end(node, open.get(node)?.changed ?? at);
      open.set(node, { from: at, changed: null, alerts: 1 });
      if (held > 0) {
        bands.push({ from: at - held, to: at, state: "pending", node: node || null });
      }
    } else if (event.type === "trigger-recovered") {
      end(node, at);
    } else if (event.object === "trigger" && event.type === "updated") {
      for (const one of open.values()) {
        one.changed ??= at;
      }
    } else if (event.object === "trigger" && event.type === "deleted") {
      for (const one of [...open.keys()]) {
        end(one, at);
      }
    }
  }
  for (const [node, one] of [...open]) {
    end(node, endOf(one, node, state, now));
  }
  return bands;
}

/** The firings that a test has found, each with the time of `for` before it. One that did not end reaches to `to`. */
export function testedBands(trigger: Trigger, firings: readonly Schemas["TestFiring"][], to: number): Past[] {
  const held = parseSpan(trigger.for ?? "0s") ?? 0;
  return firings.flatMap(({ at, recovered, node = null }) => {
    const fired = Date.parse(at);
    return [
      { from: fired - held, to: fired, state: "pending", node },
      { from: fired, to: recovered ? Date.parse(recovered) : to, state: "firing", node },
    ];
  });
}

/** The end of a firing without an event for its end; `now` if it has not ended. */
function endOf({ from, changed }: Open, node: string, state: Schemas["TriggerState"] | undefined, now: number): number {
  if (!state) {
    return changed ?? now;
  }
  const firings = state.firings.filter((one) => (one.node ?? "") === node);
  if (firings.length > 0 ? firings.some(({ active }) => active) : state.firings.length >= FIRINGS_TOLD) {
    return now;
  }
  // An edit ends the alerts that do not come back, without an event.
  const anew = state.watched_from ? Date.parse(state.watched_from) : 0;
  return anew > from ? anew : (changed ?? from);
}

/** Failures that concern the whole host, so that none of its counters can be read. */
const OF_THE_HOST = new Set(["unreachable", "host-key", "authentication"]);

export interface Cause {
  node: string;
  code: string;
  detail: string;
  /** How many counters cannot be read because of it. */
  counters: number;
}

type Check = Schemas["Check"];

/** Separates failures with a common cause, such as a host that cannot be reached, from those of single counters. */
export function byCause(checks: readonly Check[]): { causes: Cause[]; others: Check[] } {
  const groups = new Map<string, Check[]>();
  for (const check of checks) {
    const { code, detail } = check.failure ?? { code: "", detail: "" };
    const cause = isOfHost(code) ? "" : code === "configuration" ? detail : `of ${check.counter}`;
    const key = JSON.stringify([check.node, cause]);
    const group = groups.get(key);
    if (group) {
      group.push(check);
    } else {
      groups.set(key, [check]);
    }
  }
  const causes: Cause[] = [];
  const others: Check[] = [];
  for (const group of groups.values()) {
    const last = group.at(-1);
    // If only one counter reports it, the counter itself may be wrong.
    if (last?.failure && (group.length > 1 || isOfHost(last.failure.code))) {
      causes.push({ node: last.node, code: last.failure.code, detail: last.failure.detail, counters: group.length });
    } else {
      others.push(...group);
    }
  }
  return { causes, others };
}

export function isOfHost(code: string | undefined): boolean {
  return code !== undefined && OF_THE_HOST.has(code);
}

/** Why a series has no data, in words. */
export function failureText(code: string): string {
  const words: Record<string, string> = {
    unreachable: "the host cannot be reached",
    "host-key": "its host key is not trusted",
    authentication: "the host refuses the log-in",
    "timed-out": "the reading took longer than its timeout",
    exit: "the script failed",
    parse: "the output is not what the counter expects",
    "too-much-output": "the output is too long",
    incomplete: "a part of the reading fails",
    http: "the URL gives no answer, or an error",
    configuration: "the counter or the connection to its host is misconfigured",
    "jvm-unreachable": "the JVM cannot be reached",
    "jvm-authentication": "the JVM refuses the log-in",
    "no-java": "no peer that can reach the host has Java",
    missing: "the JVM has no such MBean, attribute or key",
    threw: "the JVM threw an exception",
    "too-many-series": "the counter has more series than its quota allows",
  };
  return words[code] ?? code;
}

/** A trigger that is not ok on a node, with the value that it saw. */
export interface Objection {
  trigger: string;
  state: string;
  counter: string | null;
  value: number | null;
}

/** All subjects of a trigger that are known. Of those that the API has left out, only the node and the state are. */
export function subjectsOf({ subjects, more_nodes }: Schemas["TriggerState"]): Schemas["TriggerSubject"][] {
  const more = Object.entries(more_nodes ?? {});
  return [...subjects, ...more.map(([node, state]) => ({ node, state, no_data: false, held: "0s", samples: [] }))];
}

/** The triggers that are not ok on each node, each with the worst of its series there. */
export function troublesByNode(states: readonly Schemas["TriggerState"][]): Map<string, Objection[]> {
  const found = new Map<string, Objection[]>();
  for (const one of states.filter(({ enabled }) => enabled)) {
    const byNode = new Map<string, Schemas["TriggerSubject"][]>();
    for (const subject of subjectsOf(one)) {
      if (subject.node && subject.state !== "ok" && subject.state !== "waiting") {
        byNode.set(subject.node, [...(byNode.get(subject.node) ?? []), subject]);
      }
    }
    for (const [node, here] of byNode) {
      const state = worstOf(here);
      const worst = here.find((subject) => subject.state === state);
      if (state && worst) {
        const objection = { trigger: one.trigger, state, counter: worst.counter ?? null, value: worst.value ?? null };
        found.set(node, [...(found.get(node) ?? []), objection]);
      }
    }
  }
  return found;
}

export function troublesOn(states: readonly Schemas["TriggerState"][], node: string): Objection[] {
  return troublesByNode(states).get(node) ?? [];
}
