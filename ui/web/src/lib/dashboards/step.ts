import { type Range, resolve } from "../graphs/range";
import { stepIn } from "../promql/timing";
import { parseSpan } from "../time";
import type { Panel } from "./types";

/** The step of a panel in ms, if it has a shortest one. Otherwise the step follows from the range alone. */
export function stepOf({ step }: Panel, range: Range): number | undefined {
  const least = parseSpan(step ?? "");
  const { from, to } = resolve(range, Date.now());
  return least ? Math.max(least, stepIn(to - from)) : undefined;
}
