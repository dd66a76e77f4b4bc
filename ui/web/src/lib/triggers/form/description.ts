import { isSameAt, valueAt } from "../../forms/pointer";

const CONDITION = ["/expr", "/when", "/for"];
const NAMES_A_LIMIT = /\d|\b(second|minute|hour|day)s?\b/i;

/** Whether an edit has changed a trigger's condition, but not the description that names its limits. */
export function isDescriptionBehind(before: unknown, after: unknown): boolean {
  const namesLimit = NAMES_A_LIMIT.test(String(valueAt(after, ["description"]) ?? ""));
  const isConditionChanged = CONDITION.some((pointer) => !isSameAt(before, after, pointer));
  return namesLimit && isConditionChanged && isSameAt(before, after, "/description");
}
