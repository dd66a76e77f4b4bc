/** Turns the series of a measure into the lines of its graph. */

import type { Stroke } from "../graphs/colours";
import { emphasised } from "../graphs/emphasis";
import type { Series } from "../promql/answer";
import { type Outcome, type Outcomes, queryLines } from "../promql/lines";
import { fullName } from "../promql/names";
import { isState, type Measure } from "./measures";

const LIMIT_STROKE: Stroke = { colour: "#e5484d", dash: [6, 4] };
const NOTHING: Outcome = { series: [], isCut: false, warnings: [] };

/** What is read for a measure: the series of an incident, all series, and the limits that are series. An empty one is not read. */
export function exprsOf({ own_expr, expr, limits }: Measure): string[] {
  return [own_expr ?? "", expr, ...limits.flatMap((limit) => limit.expr ?? [])];
}

/** The series of an incident. If its labels fit none, because its trigger has overwritten one, those of its `host` stand in. */
export function ownSeries({ present: [own, all] }: Outcomes, host?: string | null): Series[] {
  const ofHost = host ? (all?.series.filter(({ labels }) => labels["node"] === host) ?? []) : [];
  return own?.series.length ? own.series : ofHost;
}

/** The `own` series are bold, and the others grey. Beside the own series of a state, others would only cover it. */
export function measureLines(measure: Measure, outcomes: Outcomes, own: Series[]) {
  const [, all = NOTHING, ...limits] = outcomes.present;
  const ownNames = new Set(own.map(({ labels }) => fullName(labels)));
  const isAlone = own.length > 0 && isState(measure.limits);
  const others = isAlone ? [] : all.series.filter(({ labels }) => !ownNames.has(fullName(labels)));
  // These only name the lines. A series without labels gets the title.
  const queries = [{ expr: measure.title }, ...limits.map(() => ({ expr: "", legend: "limit {{node}}" }))];
  const lines = queryLines(queries, { ...outcomes, present: [{ ...all, series: [...own, ...others] }, ...limits] });
  const isOwn = lines.sources.map(({ index, labels }) => index === 0 && ownNames.has(fullName(labels)));
  const drawn = emphasised(lines, isOwn);
  const rows = drawn.labels.map((label) => lines.labels.indexOf(label));
  return {
    ...lines,
    ...drawn,
    hosts: rows.map((row) => lines.hosts[row]),
    strokes: drawn.strokes.map((stroke, at) => (lines.sources[rows[at] ?? 0]?.index ? LIMIT_STROKE : stroke)),
  };
}
