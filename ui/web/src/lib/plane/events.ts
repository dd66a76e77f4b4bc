import type { Schemas } from "../../api/client";
import { KINDS, type Kind } from "../../api/kinds";
import { fromPointer } from "../forms/pointer";
import { hostPath } from "../navigation/paths";
import type { Tone } from "../tone";

type Event = Schemas["Event"];

/** The name of each type of event. The compiler reports types that are missing here. */
const TITLES: Record<Event["type"], string> = {
  created: "Created",
  updated: "Changed",
  deleted: "Deleted",
  "trigger-fired": "Trigger fired",
  "trigger-recovered": "Trigger resolved",
  "trigger-silenced": "Trigger muted",
  "trigger-acknowledged": "Trigger acknowledged",
  "notification-dropped": "Notification dropped",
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

/** The facts for which the title of their broad type would mislead. */
const FACT_TITLES: Record<string, string> = {
  "incident-opened": "Incident opened",
  "incident-ended": "Incident ended",
  "incident-closed": "Incident closed",
  "host-cordoned": "Host cordoned",
  "host-uncordoned": "Host uncordoned",
  "host-drained": "Host drained",
  "host-undrained": "Drain ended",
  "host-replaced": "New machine",
  "host-stranded": "Host out of service",
};

export function eventTitle({ type, fact }: Event): string {
  return FACT_TITLES[fact?.type ?? ""] ?? TITLES[type];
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

export const SEVERITY_TONES: Record<Schemas["EventSeverity"], Tone> = {
  info: "idle",
  ok: "ok",
  warning: "pending",
  error: "firing",
};

/** The pages of an event's host, incident and run, and of its object unless that was deleted. */
export function eventLinks(event: Event): { to: string; text: string }[] {
  const { type, fact, object, name } = event;
  const run = fact?.run ?? event.run;
  const links = [];
  if (fact?.host) {
    links.push({ to: hostPath(fact.host), text: fact.host });
  }
  if (fact?.incident) {
    links.push({ to: `/incidents/${fact.incident}`, text: `Incident ${fact.incident}` });
  }
  if (run) {
    links.push(
      type === "terminal-opened"
        ? { to: `/sessions/${run}`, text: `Session ${run}` }
        : { to: `/runs/${run}`, text: `Run ${run}` },
    );
  }
  const isLinkedHost = object === "node" && fact?.host;
  if (object && name && object in KINDS && type !== "deleted" && !isLinkedHost && !run) {
    links.push({ to: `/admin/${KINDS[object as Kind].path}/${name}`, text: name });
  }
  return links;
}
