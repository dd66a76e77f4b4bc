/** The field `fab` of a Fabric action, and the fields that depend on it. */

type Value = Record<string, unknown>;

/** Whether an action decides something between one host and the next, which a single `fab` for all can't. */
export function needsEach({ canary, batch, health, max_failures: failures }: Value): boolean {
  const share = Number.parseFloat(String(failures));
  return Number(canary) > 0 || Number(batch) > 0 || Boolean(health) || (share > 0 && share < 100);
}

/** A new action. If it is one of Fabric, it says how `fab` runs, so that nobody has to guess. */
export function withFab(action: Value): Value {
  return action["type"] === "fabric" && !action["fab"]
    ? { ...action, fab: needsEach(action) ? "each" : "one" }
    : action;
}

/**
 * An action after a change in its form. `fab` follows the fields that need `each`, and `isLed` says that it has. Only then does it
 * go back with them.
 */
export function followed(
  before: Value,
  after: Value,
  isNew: boolean,
  isLed: boolean,
): { value: Value; isLed: boolean } {
  if (after["type"] !== "fabric") {
    return { value: after, isLed: false };
  }
  const isRetyped = before["type"] !== "fabric";
  const value = isNew && isRetyped ? withFab(after) : after;
  if (!isRetyped && before["fab"] !== value["fab"]) {
    return { value, isLed: false };
  }
  if (value["fab"] === "one" && needsEach(value) && (isRetyped || !needsEach(before))) {
    return { value: { ...value, fab: "each" }, isLed: true };
  }
  return isLed && needsEach(before) && !needsEach(value)
    ? { value: { ...value, fab: "one" }, isLed: false }
    : { value, isLed };
}
