import { queryOptions } from "@tanstack/react-query";
import { absolute } from "../lib/graphs/range";
import type { Incident } from "../lib/incidents/incidents";
import { leadOf } from "../lib/incidents/rise";
import type { Question } from "../lib/triggers/measures";
import { type Schemas, send } from "./client";
import { instantQuery } from "./promql";
import { client } from "./queries";

/** What a condition measures, and with which limits. */
export function measures(question: Question) {
  return queryOptions({
    queryKey: ["measures", question],
    queryFn: ({ signal }) => send<Schemas["TriggerMeasures"]>("POST", "/api/v1/trigger-measures", question, {}, signal),
    // Only the unit of a counter can change the answer.
    staleTime: 60_000,
  });
}

/** How long before an incident its graph must begin to show the rise, in ms. */
export function lead({ id, began, measures: [measure] = [] }: Incident) {
  const valueAt = async (before: number) => {
    const at = Date.parse(began) - before;
    const { series } = await client.fetchQuery(
      instantQuery(measure?.own_expr ?? "", { range: absolute(at - 1000, at) }),
    );
    return series[0]?.points[0]?.[1];
  };
  return queryOptions({
    queryKey: ["lead", id],
    queryFn: () => leadOf(measure?.limits ?? [], valueAt),
    staleTime: Number.POSITIVE_INFINITY,
    retry: false,
  });
}
