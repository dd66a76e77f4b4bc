type Value = Record<string, unknown>;

export const GIVE_UP = { after: 3, within: "1h", per_node: true };

/** Whether it runs something: steps of its own, or those of a job. */
export function hasSteps({ steps, job }: Value): boolean {
  return typeof job === "string" || (Array.isArray(steps) && steps.length > 0);
}

/** A trigger after a change of its steps. A new one gets brakes with its first step, and all lose them with their last. */
export function withBrakes(before: Value, after: Value, isNew: boolean): Value {
  if (hasSteps(before) && !hasSteps(after)) {
    const { at_once: _atOnce, give_up: _giveUp, ...rest } = after;
    return rest;
  }
  return isNew && !hasSteps(before) && hasSteps(after) ? { at_once: 1, give_up: GIVE_UP, ...after } : after;
}
