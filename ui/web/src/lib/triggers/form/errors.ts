/** The mistakes in a trigger, all at once. The API stops at the first field that it can't read. */

import type { Schemas } from "../../../api/client";
import { isPlain, isReadOn } from "../../fleet/fleet";
import { fromPointer, valueAt } from "../../forms/pointer";
import { parseSpan } from "../../time";
import { numberError } from "../../typed/number";
import { HOLDS } from "../trial";
import { isComplete } from "./expression";
import { type Condition, conditionsOf, type Queries, type Query } from "./queries";

type Value = Record<string, unknown>;
type Counter = Schemas["Counter"];

const DAY = 86_400_000;
/** The fields with a duration, and their limits in days. */
const SPANS = { "/for": 7, "/cooldown": 30, "/no_data/fire_after": 7 };

function queryError({ expr, isAny, fallback }: Query): string | null {
  if (expr.trim() === "") {
    return "Enter an expression.";
  }
  if (!isComplete(expr)) {
    return /\$__/.test(expr) ? "A trigger has no variables: write a time such as 5m." : "This is not valid PromQL.";
  }
  return !isAny && numberError(fallback) ? "Its value without a result is no number." : null;
}

function counterError(counter: Counter | undefined, cluster: unknown): string | null {
  if (!counter || !isPlain(counter)) {
    return "Choose a counter, or use PromQL.";
  }
  return !cluster || isReadOn(counter, String(cluster)) ? null : `It is not collected on ${cluster}.`;
}

function recoverError({ op, threshold, recover }: Condition): string | null {
  const differs = typeof recover === "number" && typeof threshold === "number" && recover !== threshold;
  return differs && op && HOLDS[op]?.(recover, threshold)
    ? `At ${recover} it still fires. Choose a value on the other side of ${threshold}.`
    : numberError(recover);
}

function spanError(text: unknown, days: number): string | null {
  const span = parseSpan(String(text ?? "0s"));
  return span === null ? "Write a time such as 30s or 5 min." : span > days * DAY ? `At most ${days} days.` : null;
}

/** What is wrong with the fields that decide when it fires, by JSON pointer. */
export function conditionErrors(value: Value, queries: Queries, counters: readonly Counter[]): Map<string, string> {
  const found = new Map<string, string>();
  const note = (pointer: string, error: string | null | false) => error && found.set(pointer, error);
  note("/cluster", !value["cluster"] && "Choose a cluster.");
  note("/when", conditionsOf(value).length === 0 && "Add a condition.");
  for (const [at, one] of conditionsOf(value).entries()) {
    const query = queries.get(one.counter ?? "");
    const counter = counters.find(({ name }) => name === one.counter);
    note(`/when/${at}/counter`, query ? queryError(query) : counterError(counter, value["cluster"]));
    note(`/when/${at}/op`, !(one.op && Object.hasOwn(HOLDS, one.op)) && "Choose a comparison.");
    note(
      `/when/${at}/threshold`,
      typeof one.threshold !== "number" && (numberError(one.threshold) ?? "Enter a number."),
    );
    note(`/when/${at}/recover`, recoverError(one));
  }
  for (const [pointer, days] of Object.entries(SPANS)) {
    note(pointer, spanError(valueAt(value, fromPointer(pointer)), days));
  }
  const isCombined = (value["aggregate"] ?? "each") !== "each";
  note("/per", isCombined && value["per"] === "node" && "One value of all hosts can only fire once for the cluster.");
  return found;
}
