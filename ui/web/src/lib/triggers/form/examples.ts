import { exactText } from "../../graphs/value";
import { MEASURES, WINDOW } from "../../promql/builder";
import { ALL_HOSTS, formulaOf, measured } from "../../promql/measures";
import { conditionText, type Trigger } from "../triggers";
import { comparedIn } from "./expression";

/** Expressions to begin with. */
export const EXAMPLES = [
  ...MEASURES.map((one) => ({ ...one, expr: measured(one, "").replaceAll(WINDOW, "5m") })),
  {
    title: "Host down",
    summary: "none of its counters can be read",
    unit: "",
    pack: undefined,
    expr: "max by (node, cluster) (up) == 0",
  },
];

/** The measure that has exactly this formula. Its title also names the hosts and the window. */
export function measureOf(expr: string) {
  const hosts = /\{((?:(?:, )?(?:node|cluster)[=!~]+"[^"]*")+)/.exec(expr)?.[1] ?? "";
  const window = /\[(\w+)\]/.exec(expr)?.[1] ?? "";
  const found = MEASURES.find((one) =>
    [measured, formulaOf].some((write) => write(one, hosts).replaceAll(WINDOW, window) === expr),
  );
  const place = hosts && hosts !== ALL_HOSTS ? ` {${hosts}}` : "";
  return found && { ...found, title: found.title + place + (window && ` over ${window}`) };
}

/** The condition of a trigger, with the name of a measure in place of its formula. */
export function ruleText(trigger: Trigger, units: Record<string, string>): string {
  const parts = comparedIn(trigger.expr ?? "");
  const measure = parts && measureOf(parts.measured);
  const expr = measure && `${measure.title} ${parts.op} ${exactText(parts.threshold, measure.unit)}`;
  return conditionText(expr ? { ...trigger, expr } : trigger, units);
}
