/** For tests: an incident and a trouble, with some fields changed. */

import type { Incident } from "./incidents";
import type { Trouble } from "./troubles";

export function anIncident(more: Partial<Incident> = {}): Incident {
  return {
    id: 41,
    trigger: "backlog",
    node: "web02",
    cluster: "web",
    state: "open",
    summary: "backlog is 4100",
    labels: {},
    selector: "alertname=backlog,node=web02",
    began: "2026-01-02T03:00:00Z",
    fired: "2026-01-02T03:00:30Z",
    duration: "50s",
    told: [],
    ...more,
  };
}

export function aTrouble(more: Partial<Trouble> = {}): Trouble {
  return {
    check: "checks",
    status: "warning",
    message: "it fails",
    advice: "mend it",
    trigger: "rscaler.check-fails",
    cause: "exit",
    ...more,
  };
}
