type Value = Record<string, unknown>;

export const GIVE_UP = { after: 3, within: "1h", per_node: true };

/** Whether it runs something: steps of its own, or those of a job. */
export function hasSteps({ steps, job }: Value): boolean {
  return typeof job === "string" || (Array.isArray(steps) && steps.length > 0);
}

/** Evidence changes nothing, so it needs no rate limits. */
export function hasRepair({ steps, job }: Value): boolean {
  return hasSteps({ job, steps: Array.isArray(steps) && steps.filter((step) => !step?.evidence) });
}

/** A trigger after a change of its steps. A new one gets rate limits with its first repair, and all lose them with their last. */
export function withRateLimits(before: Value, after: Value, isNew: boolean): Value {
  if (hasRepair(before) && !hasRepair(after)) {
    const { at_once: _atOnce, give_up: _giveUp, ...rest } = after;
    return rest;
  }
  return isNew && !hasRepair(before) && hasRepair(after) ? { at_once: 1, give_up: GIVE_UP, ...after } : after;
}
