/** Lines of graphs that show how many hosts a cluster had, and what a rule of its policy measured. */

import type { Schemas } from "../../api/client";
import type { Measuring } from "../fleet/scaling";
import type { Line, Point } from "./series";

/** Whether a recorded series has what a rule measured. That of an expression is named after its first metric. */
function isOf({ aggregate = "avg", measure, counter, expr, instance }: Measuring, name: string): boolean {
  const titles = expr ? [...(expr.match(/\w+_\w+/g) ?? []), "expr"] : [measure ?? counter];
  return titles.some((title) => name === `${aggregate}(${title}${instance ? `{${instance}}` : ""})`);
}

/** Finds the lines in the samples that the control plane has recorded for a cluster. */
export function recordedLines(series: readonly Schemas["SeriesPoints"][], rule: Measuring | undefined) {
  const pointsOf = (name: string) => (series.find((one) => one.instance === name)?.points ?? []) as Point[];
  const line = (label: string, points: Point[]): Line => ({ key: label, label, points });
  // The average of a step may be between two sizes.
  const whole = (name: string) => pointsOf(name).map<Point>(([at, hosts]) => [at, Math.round(hosts)]);
  const values = (series.find((one) => rule && isOf(rule, one.instance ?? ""))?.points ?? []) as Point[];
  const hosts = new Map(pointsOf("actual"));
  // The target of a sum is what each host should have of it.
  const isShared = rule?.type === "target" && rule.aggregate === "sum";
  return {
    hosts: [line("actual", whole("actual")), line("desired", whole("desired"))],
    values: [line("value", isShared ? values.map(([at, sum]) => [at, sum / Math.max(1, hosts.get(at) ?? 1)]) : values)],
  };
}
