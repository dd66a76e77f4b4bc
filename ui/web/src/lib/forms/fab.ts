/** The form of a Fabric action: what it proposes, and how the field `fab` follows others. */

import type { Field } from "./schema";

type Value = Record<string, unknown>;

/** Whether an action decides something between one host and the next, which a single `fab` for all can't. */
export function needsEach({ canary, batch, health, max_failures: failures }: Value): boolean {
  const share = Number.parseFloat(String(failures));
  return Number(canary) > 0 || Number(batch) > 0 || Boolean(health) || (share > 0 && share < 100);
}

/** A new action. If it is one of Fabric, it says how `fab` runs, so that nobody has to guess. */
export function withFab(action: Value): Value {
  return action["type"] === "fabric" ? { fab: needsEach(action) ? "each" : "one", ...action } : action;
}

/** The fields of a Fabric action as its form shows them: its name, type, script and tasks, and all others folded. */
export function fabricFields(fields: readonly Field[], action: Value, beganWithProject: boolean): Field[] {
  const hasParameters = [action["parameters"] ?? []].flat().length > 0;
  const first = [
    "name",
    "type",
    "fabfile",
    "tasks",
    hasParameters && "parameters",
    ...(beganWithProject ? ["project", "path"] : []),
  ];
  const changes: Record<string, Partial<Field>> = {
    // Without a project, the editor for the script is open from the start.
    fabfile: action["project"] ? { isFor: () => false } : { required: true, optional: false },
    fab: { usual: "one" },
    // The title of the fold shows it.
    timeout: { usual: action["timeout"] },
  };
  return fields.map((field) => ({ ...field, ...changes[field.name], isRare: !first.includes(field.name) }) as Field);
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
