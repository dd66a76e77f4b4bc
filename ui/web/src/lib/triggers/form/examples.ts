import { MEASURES, WINDOW } from "../../promql/builder";
import { formulaOf, measured } from "../../promql/measures";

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

/** The summary for the alerts of an expression that the page has written itself, for some hosts and a window. */
export function summaryOf(expr: string): string | undefined {
  const hosts = /\{((?:(?:, )?(?:node|cluster)[=!~]+"[^"]*")+)/.exec(expr)?.[1] ?? "";
  const window = /\[(\w+)\]/.exec(expr)?.[1] ?? "";
  return MEASURES.find((one) =>
    [measured, formulaOf].some((write) => write(one, hosts).replaceAll(WINDOW, window) === expr),
  )?.summary;
}
