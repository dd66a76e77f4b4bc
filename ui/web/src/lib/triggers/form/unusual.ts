import { perOf } from "./conditions";

const USUAL: Record<string, unknown> = {
  aggregate: "each",
  cooldown: "0s",
  no_data: "ignore",
  enabled: true,
  flapping: 6,
  interval: "15s",
  position: 0,
};

/** Whether a field of a trigger differs from its default. The API also returns fields that nobody has set. */
export function isUnusual(trigger: Record<string, unknown>, field: string): boolean {
  const value = trigger[field] ?? {};
  const usual = field === "per" ? perOf({ ...trigger, per: undefined }) : USUAL[field];
  return typeof value === "object" ? Object.keys(value).length > 0 : value !== usual;
}
