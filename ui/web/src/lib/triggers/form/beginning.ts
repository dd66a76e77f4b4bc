import type { Schemas } from "../../../api/client";
import { isPlain, isReadOn } from "../../fleet/fleet";
import type { AlertOn } from "../alertPath";
import { freeName } from "../names";
import { isCondition } from "./expression";
import { ANY, type Queries } from "./queries";

/** The temporary name of an expression that is not saved yet. */
export const NEW_QUERY = "new_query";

/** What the form of a new trigger begins with. It chooses a cluster only if there is no other. */
export function beginning(on: AlertOn, clusters: readonly string[], counters: readonly Schemas["Counter"][]) {
  const counter = counters.find(({ name }) => name === on.counter);
  const possible = clusters.filter((name) => !counter || isReadOn(counter, name));
  const cluster = on.cluster ?? (possible.length === 1 ? possible[0] : undefined);
  const hasChoice = counters.some((one) => isPlain(one) && one.type !== "query");
  const isQuery = Boolean(on.query) || (!on.counter && !hasChoice);
  const query = { expr: on.query ?? "", unit: on.unit ?? "", isAny: isCondition(on.query ?? "") };
  const key = freeName(
    NEW_QUERY,
    counters.map(({ name }) => name),
    "_",
  );
  const condition = { counter: isQuery ? key : (on.counter ?? undefined), op: ">", ...(query.isAny && ANY) };
  const queries: Queries = new Map(isQuery ? [[key, query]] : []);
  return { value: { cluster, when: [condition], for: "1m" }, queries };
}
