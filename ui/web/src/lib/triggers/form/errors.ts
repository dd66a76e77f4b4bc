/** The mistakes in a trigger, all at once. The API stops at the first field that it can't read. */

import type { Schemas } from "../../../api/client";
import { isPlain, isReadOn } from "../../fleet/fleet";
import { fromPointer, valueAt } from "../../forms/pointer";
import { parseSpan } from "../../time";
import { numberError } from "../../typed/number";
import { HOLDS } from "../trial";
import { type Condition, conditionsOf } from "./conditions";
import { exceptionsOf, HAS_RESULT, isComplete, type Parts } from "./parts";

type Value = Record<string, unknown>;
type Counter = Schemas["Counter"];

const DAY = 86_400_000;
/** The fields with a duration, and their limits in days. */
const SPANS = { "/for": 7, "/cooldown": 30, "/no_data/fire_after": 7 };

function measuredError(expr: string): string | null {
  if (expr.trim() === "") {
    return "Enter an expression.";
  }
  if (!isComplete(expr)) {
    return /\$__/.test(expr) ? "A trigger has no variables: write a time such as 5m." : "This is not valid PromQL.";
  }
  return null;
}

function thresholdError(threshold: Parts["threshold"]): string | null {
  return typeof threshold === "number" ? null : (numberError(threshold) ?? "Enter a number.");
}

function counterError(counter: Counter | undefined, cluster: unknown): string | null {
  if (!counter || !isPlain(counter)) {
    return "Choose a counter, or use PromQL.";
  }
  return !cluster || isReadOn(counter, String(cluster)) ? null : `This counter is not collected on ${cluster}.`;
}

function recoverError({ op, threshold, recover }: Condition): string | null {
  const differs = typeof recover === "number" && typeof threshold === "number" && recover !== threshold;
  return differs && op && HOLDS[op]?.(recover, threshold)
    ? `At ${recover} the trigger still fires. Choose a value on the other side of ${threshold}.`
    : numberError(recover);
}

function spanError(text: unknown, days: number): string | null {
  const span = parseSpan(String(text ?? "0s"));
  return span === null ? "Write a time such as 30s or 5 min." : span > days * DAY ? `At most ${days} days.` : null;
}

/** What is wrong with the fields that decide when a trigger with an expression fires, by JSON pointer. */
export function expressionErrors(value: Value, parts: Parts): Map<string, string> {
  const { measured, op, threshold } = parts;
  const ofExceptions = exceptionsOf(parts).flatMap(({ node, threshold: own }, at) => [
    [`/expr/exceptions/${at}/node`, node ? null : "Choose a host."],
    [`/expr/exceptions/${at}/threshold`, thresholdError(own)],
  ]);
  const { clusters } = value;
  const errors = {
    "/clusters": Array.isArray(clusters) && clusters.length === 0 ? "Choose a cluster." : null,
    "/expr": measuredError(measured),
    "/expr/threshold": op === HAS_RESULT ? null : thresholdError(threshold),
    "/for": spanError(value["for"], SPANS["/for"]),
  };
  return new Map(
    [...Object.entries(errors), ...ofExceptions].filter((entry): entry is [string, string] => entry[1] !== null),
  );
}

/** The same for a trigger with conditions on counters. */
export function conditionErrors(value: Value, counters: readonly Counter[]): Map<string, string> {
  const found = new Map<string, string>();
  const note = (pointer: string, error: string | null | false) => error && found.set(pointer, error);
  note("/cluster", !value["cluster"] && "Choose a cluster.");
  note("/when", conditionsOf(value).length === 0 && "Add a condition.");
  for (const [at, one] of conditionsOf(value).entries()) {
    const counter = counters.find(({ name }) => name === one.counter);
    note(`/when/${at}/counter`, counterError(counter, value["cluster"]));
    note(`/when/${at}/op`, !(one.op && Object.hasOwn(HOLDS, one.op)) && "Choose a comparison.");
    note(`/when/${at}/threshold`, thresholdError(one.threshold));
    note(`/when/${at}/recover`, recoverError(one));
  }
  for (const [pointer, days] of Object.entries(SPANS)) {
    note(pointer, spanError(valueAt(value, fromPointer(pointer)), days));
  }
  const isCombined = (value["aggregate"] ?? "each") !== "each";
  note(
    "/per",
    isCombined &&
      value["per"] === "node" &&
      "A value that combines all hosts fires for the cluster, not for each host.",
  );
  return found;
}
