/** Triggers: their state now, and in a test against the past. */

export { Mutes } from "./Mutes";
export { TriggerPage } from "./TriggerPage";
export { Triggers } from "./Triggers";
