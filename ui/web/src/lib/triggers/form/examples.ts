import { MEASURES } from "../../promql/builder";
import { measured } from "../../promql/measures";

/** Expressions to begin with. */
export const EXAMPLES = [
  ...MEASURES.map((one) => ({ ...one, expr: measured(one, "").replaceAll("$__rate_interval", "5m") })),
  {
    title: "Host down",
    summary: "none of its counters can be read",
    unit: "",
    pack: undefined,
    expr: "max by (node, cluster) (up) == 0",
  },
];

/** A trigger has no unit, so only that of an example is known. */
export function unitOf(measured: string): string {
  return EXAMPLES.find(({ expr }) => expr === measured)?.unit ?? "";
}
