import type { Schemas } from "../../api/client";
import { fromPointer } from "../forms/pointer";
import { toneOf } from "../tone";

type Event = Schemas["Event"];

/** The name of each type of event. The compiler reports types that are missing here. */
const TITLES: Record<Event["type"], string> = {
  created: "Created",
  updated: "Changed",
  deleted: "Deleted",
  "trigger-fired": "Trigger fired",
  "trigger-recovered": "Trigger recovered",
  "trigger-silenced": "Trigger muted",
  "trigger-acknowledged": "Trigger acknowledged",
  "notification-dropped": "Message dropped",
  "run-started": "Run started",
  "run-changed": "Run paused, resumed, approved or rejected",
  "schedule-skipped": "Schedule skipped a time",
  "run-finished": "Run ended",
  "task-changed": "Task cancelled or answered",
  "task-lost": "Task lost",
  "terminal-opened": "Terminal opened",
  "node-reachability": "Host reachability changed",
  machine: "Machine of a host",
  scaled: "Cluster scaled",
  "host-key": "Host key",
  "logged-in": "Logged in",
  "logged-out": "Logged out",
  "login-failed": "Log-in failed",
  refused: "Request refused",
  "backup-taken": "Backup taken",
  "join-token-created": "Join token created",
  "settings-changed": "Settings changed",
  "samples-deleted": "Samples deleted",
  "counter-tried": "Counter tried",
  "cluster-reading": "Reading of a cluster",
  "peer-joined": "Peer joined",
  "peer-changed": "Peer changed",
  "peer-removed": "Peer removed",
  "peer-started": "Peer started",
  "peer-lost": "Peer lost",
  "peer-clock": "Peer's clock",
  "clock-set-back": "Clock set back",
  "keys-changed": "Keys replaced",
};

/** The types of events, for a filter. */
export const EVENT_TYPES = Object.entries(TITLES).map(([value, label]) => ({ value, label }));

export function eventTitle({ type }: Event): string {
  return TITLES[type];
}

/** The JSON pointer of a changed field, as the field is written in documents: `when.0.threshold`. */
export function fieldText(pointer: string): string {
  return fromPointer(pointer).join(".");
}

/** The value of a changed field; `null` if it has none. */
export function valueText(value: unknown): string | null {
  if (value === undefined || value === null) {
    return null;
  }
  const line = typeof value === "string" ? value : JSON.stringify(value);
  return typeof value === "string" || line.length <= 40 ? line : JSON.stringify(value, null, 2);
}

export function eventTone(event: Event): string {
  if (["trigger-fired", "task-lost", "peer-removed", "peer-lost", "notification-dropped"].includes(event.type)) {
    return "firing";
  }
  if (event.type === "node-reachability") {
    return event.message.includes("cannot") ? "firing" : "ok";
  }
  if (event.type === "cluster-reading") {
    return /^counter `[^`]+` works again/.test(event.message) ? "ok" : "firing";
  }
  if (["login-failed", "refused", "schedule-skipped"].includes(event.type)) {
    return "pending";
  }
  if (event.type === "scaled") {
    return event.message.includes("could not") ? "pending" : "busy";
  }
  if (event.type === "machine") {
    return event.message.endsWith("is in service") ? "ok" : "idle";
  }
  if (event.type === "trigger-recovered") {
    return "ok";
  }
  if (event.type === "run-finished") {
    // `run 7 succeeded: …`. The text after the colon may be anything.
    const ending = /^run \d+ (was )?(\w+)/.exec(event.message)?.[2];
    return toneOf(ending ?? "failed");
  }
  return event.type.startsWith("run-") ? "busy" : "idle";
}
