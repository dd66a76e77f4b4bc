import type { Schemas } from "../../../api/client";
import { isReadOn } from "../../fleet/fleet";
import type { AlertOn } from "../alertPath";
import { ALL_CLUSTERS } from "../clusters";
import { summaryOf } from "./examples";

/** What a person may watch. */
export interface Choices {
  clusters: readonly string[];
  /** Whether that includes clusters that are made later. */
  mayWatchAll: boolean;
  counters: readonly Schemas["Counter"][];
}

/** The fields that a trigger with an expression begins with. Without a cluster, it watches all that it may. */
export function onExpression({ query, cluster }: AlertOn, { clusters, mayWatchAll }: Choices) {
  return { expr: query?.trim() ?? "", clusters: cluster ? [cluster] : mayWatchAll ? [ALL_CLUSTERS] : [...clusters] };
}

/** The fields that a trigger with conditions begins with. It chooses a cluster only if there is no other. */
export function onCounter(on: AlertOn, { clusters, counters }: Choices) {
  const counter = counters.find(({ name }) => name === on.counter);
  const possible = clusters.filter((name) => !counter || isReadOn(counter, name));
  const cluster = on.cluster ?? (possible.length === 1 ? possible[0] : undefined);
  return { cluster, when: [{ counter: on.counter ?? undefined, op: ">" }] };
}

/** What the form of a new trigger begins with. */
export function beginning(on: AlertOn, choices: Choices): Record<string, unknown> {
  const summary = summaryOf(on.query ?? "");
  return {
    ...(on.counter && !on.query ? onCounter(on, choices) : onExpression(on, choices)),
    for: "1m",
    ...(summary && { annotations: { summary } }),
  };
}
