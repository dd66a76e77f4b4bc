/** Lines of graphs that show how many hosts a cluster had, and what a rule of its policy measured. */

import type { Schemas } from "../../api/client";
import type { Measuring } from "../fleet/scaling";
import type { Extremes, Line, Point } from "./series";

/** Whether a recorded series has what a rule measured. That of an expression is named after its first metric. */
function isOf({ aggregate = "avg", measure, counter, expr, instance }: Measuring, name: string): boolean {
  const titles = expr ? [...(expr.match(/\w+_\w+/g) ?? []), "expr"] : [measure ?? counter];
  return titles.some((title) => name === `${aggregate}(${title}${instance ? `{${instance}}` : ""})`);
}

/** Finds the lines in the samples that the control plane has recorded for a cluster. */
export function recordedLines(
  series: readonly (Schemas["SeriesPoints"] & { extremes?: Extremes[] })[],
  rule: Measuring | undefined,
) {
  const named = (name: string) => series.find((one) => one.instance === name);
  const pointsOf = (name: string) => (named(name)?.points ?? []) as Point[];
  const line = (label: string, points: Point[], extremes?: Extremes[]): Line => ({
    key: label,
    label,
    points,
    extremes,
  });
  // The average of a step may be between two sizes.
  const whole = (name: string) => pointsOf(name).map<Point>(([at, hosts]) => [at, Math.round(hosts)]);
  const measured = series.find((one) => rule && isOf(rule, one.instance ?? ""));
  const values = (measured?.points ?? []) as Point[];
  const hosts = new Map(pointsOf("actual"));
  // The target of a sum is what each host should have of it.
  const isShared = rule?.type === "target" && rule.aggregate === "sum";
  // The peak of a sum is shared by the most hosts that there were in its step, and the dip by the fewest.
  const sizes = new Map(named("actual")?.extremes?.map(([at, min, max]) => [at, { min, max }]));
  const share = (at: number, sum: number, size?: "min" | "max") =>
    isShared ? sum / Math.max(1, (size && sizes.get(at)?.[size]) ?? hosts.get(at) ?? 1) : sum;
  const extremes = measured?.extremes?.map<Extremes>(([at, min, max]) => [
    at,
    share(at, min, "min"),
    share(at, max, "max"),
  ]);
  return {
    hosts: ["actual", "desired"].map((name) => line(name, whole(name), named(name)?.extremes)),
    values: [
      line(
        "value",
        values.map(([at, sum]) => [at, share(at, sum)]),
        extremes?.filter(([, min, max]) => min <= max),
      ),
    ],
  };
}
