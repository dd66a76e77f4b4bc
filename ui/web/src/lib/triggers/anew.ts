/** Which changes make a trigger start again, as if it were new. */

import { parseSpan } from "../time";

type Value = Record<string, unknown>;

/** The fields that decide when a trigger fires, with their defaults. All others can be changed while it fires. */
const WATCHED: Value = {
  cluster: "",
  when: [],
  match: "any",
  for: "0s",
  aggregate: "each",
  no_data: "ignore",
};

/** Whether a trigger fires for each node or for the whole cluster. The default is the same as in the API. */
export function perOf({ per, aggregate, steps }: Value): unknown {
  const all = Array.isArray(steps) ? steps : [];
  const isByNode = all.length === 0 || all.some((step) => ["firing-node", "other-nodes"].includes(step?.target));
  return per ?? ((aggregate ?? "each") === "each" && isByNode ? "node" : "trigger");
}

/** A text that is the same for all values with the same meaning: `60s` and `1m`, or fields in another order. */
function meaningOf(value: unknown): string {
  return JSON.stringify(value, (_name, one: unknown) => {
    if (one !== null && typeof one === "object" && !Array.isArray(one)) {
      const said = Object.entries(one).filter(([, part]) => part !== null && part !== undefined && part !== "");
      return Object.fromEntries(said.sort(([a], [b]) => (a < b ? -1 : 1)));
    }
    return typeof one === "string" ? (parseSpan(one) ?? one) : one;
  });
}

/** Whether a trigger starts again after this change. If it fires now and its condition still holds, it will fire once more. */
export function beginsAnew(before: Value, after: Value): boolean {
  return (
    after["enabled"] !== false &&
    (perOf(before) !== perOf(after) ||
      Object.entries(WATCHED).some(
        ([name, unsaid]) => meaningOf(before[name] ?? unsaid) !== meaningOf(after[name] ?? unsaid),
      ))
  );
}
