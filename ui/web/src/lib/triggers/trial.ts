/** A trigger that is tested with other thresholds. */

import type { Schemas } from "../../api/client";
import { numberIn } from "../graphs/value";
import { comparedIn, joined } from "./form/parts";
import { triedAs } from "./triggers";

type Trigger = Schemas["Trigger"];

export const HOLDS: Record<Schemas["Operator"], (value: number, threshold: number) => boolean> = {
  ">": (value, threshold) => value > threshold,
  ">=": (value, threshold) => value >= threshold,
  "<": (value, threshold) => value < threshold,
  "<=": (value, threshold) => value <= threshold,
  "==": (value, threshold) => value === threshold,
  "!=": (value, threshold) => value !== threshold,
};

/**
 * The trigger without those values of `recover` at which a condition would still hold. The API refuses them, and the test has no
 * input to correct them. `left` names these conditions.
 */
export function withoutUnfit(trigger: Trigger): { trigger: Trigger; left: string[] } {
  const left: string[] = [];
  const when = trigger.when?.map((condition) => {
    const { recover, ...rest } = condition;
    const isUnfit =
      typeof recover === "number" &&
      recover !== condition.threshold &&
      HOLDS[condition.op](recover, condition.threshold);
    if (isUnfit) {
      left.push(`${condition.counter} ${condition.op} ${condition.threshold}`);
    }
    return isUnfit ? rest : condition;
  });
  return { trigger: { ...trigger, when }, left };
}

/** What a test is asked for: the trigger with the values that were typed. */
export interface Trial {
  /** `null` while some of the fields can't be read. */
  trigger: Trigger | null;
  /** The places of those fields, in the order of the conditions; `for` comes last. */
  wrong: number[];
  /** The conditions that recover at their threshold in this test, see `withoutUnfit`. */
  left: string[];
}

/** The thresholds that a test can change. An expression has one if it is, or begins with, a comparison with a number. */
export function limitsOf({ expr, when = [] }: Trigger): { label: string; threshold: number }[] {
  const compared = expr ? comparedIn(expr) : null;
  return compared
    ? [{ label: `Value ${compared.op}`, threshold: compared.threshold }]
    : when.map(({ counter, op, threshold }) => ({ label: `${counter} ${op}`, threshold }));
}

export function trialOf(trigger: Trigger, thresholds: readonly string[], held: string): Trial {
  const tried = triedAs(trigger, thresholds, held);
  if ("wrong" in tried) {
    return { trigger: null, left: [], ...tried };
  }
  const compared = trigger.expr ? comparedIn(trigger.expr) : null;
  const expr = compared && joined({ ...compared, threshold: numberIn(thresholds[0] ?? "") ?? compared.threshold });
  return { wrong: [], ...withoutUnfit(expr ? { ...tried, expr } : tried) };
}
