/** The measures and limits that the peer finds in a condition, as a graph shows them. */

import type { Schemas } from "../../api/client";
import type { Bounds } from "../graphs/axis";
import type { Point } from "../graphs/series";
import { exactText, YES_OR_NO } from "../graphs/value";
import { ALL_CLUSTERS, clustersOf } from "./clusters";
import { HOLDS } from "./trial";
import type { Threshold, Trigger } from "./triggers";

export type Measure = Schemas["TriggerMeasure"];
export type Limit = Schemas["MeasureLimit"];
export type Question = Schemas["MeasuresQuestion"];

export function questionOf(trigger: Pick<Trigger, "expr" | "when" | "aggregate" | "cluster" | "clusters">): Question {
  const { expr, when = [], aggregate = "each" } = trigger;
  const watched = clustersOf(trigger);
  const clusters = watched.includes(ALL_CLUSTERS) ? [] : watched;
  return expr ? { expr, clusters } : { when, aggregate, clusters };
}

/** Whether a value passes a limit that is a number. */
export function holds({ op, value: limit }: Limit, value: number): boolean {
  return typeof limit === "number" && HOLDS[op as Schemas["Operator"]](value, limit);
}

/** Whether the measure is a state, which has no rise: it is the wanted value, or it is not. */
export function isState(limits: readonly Limit[]): boolean {
  return limits.length > 0 && limits.every(({ op, value }) => ["==", "!="].includes(op) && typeof value === "number");
}

/** Such as `> 98 %`. */
export function limitText({ op, value }: Limit, unit: string): string {
  if (unit === YES_OR_NO && typeof value === "number" && ["==", "!="].includes(op)) {
    return `${op === "==" ? "when" : "unless"} this is “${exactText(value, unit)}”`;
  }
  return `${op === "==" ? "at" : op} ${typeof value === "number" ? exactText(value, unit) : "the dashed line"}`;
}

/** The horizontal lines. `verb` says what happens at a limit. */
export function levelsOf({ limits, unit }: Measure, verb: string): Threshold[] {
  return limits.flatMap((limit) => {
    const { value, recover } = limit;
    return [
      ...(typeof value === "number" ? [{ value, label: `${verb} ${limitText(limit, unit)}` }] : []),
      ...(typeof recover === "number"
        ? [{ value: recover, label: `resolves at ${exactText(recover, unit)}`, soft: true }]
        : []),
    ];
  });
}

/** The first point of the state in which a series was at the time `at`; `undefined` unless the points show the change into it. */
export function changeOf(points: readonly Point[], limits: readonly Limit[], at: number): Point | undefined {
  const isPassed = ([, value]: Point) => limits.some((limit) => holds(limit, value));
  const later = points.findIndex(([time]) => time >= at);
  const known = later < 0 ? points : points.slice(0, later + 1);
  const lastCalm = known.findLastIndex((point) => !isPassed(point));
  return lastCalm < 0 ? undefined : known[lastCalm + 1];
}

/** Values this many times larger than those that matter would press these onto the zero line. */
const DWARFING = 100;

/** Ends for the axis, if some of `all` values dwarf the `own` ones, or a lower limit. */
export function boundsOf(limits: readonly Limit[], own: readonly number[], all: readonly number[]): Bounds {
  const levels = limits.flatMap(({ value }) => value ?? []);
  const [only, other] = limits;
  const floor = only?.op.startsWith("<") && !other ? (only.value ?? 0) : 0;
  if (floor > 0 && largest(all) > DWARFING * floor) {
    return { max: 10 * floor };
  }
  const wanted = [0, ...own, ...levels];
  if (own.length === 0 || largest(all) <= DWARFING * largest(wanted)) {
    return {};
  }
  return { min: Math.min(...wanted), max: Math.max(...wanted) + largest(wanted) / 10 };
}

function largest(values: readonly number[]): number {
  return values.reduce((most, value) => Math.max(most, Math.abs(value)), 0);
}

/** Whether an expression is too long to be read at a glance. */
export function isFormula(expr: string): boolean {
  return expr.length > 60;
}
