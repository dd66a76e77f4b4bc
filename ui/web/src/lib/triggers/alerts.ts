/** Alerts, in words. */

import type { Schemas } from "../../api/client";
import { scalingPath } from "../navigation/paths";

export type Alert = Schemas["Alert"];

const PLACES_OF_BUILT_IN: Record<string, string> = {
  "rscaler.receiver-fails": "/notifications",
  "rscaler.alert-untold": "/notifications",
  "rscaler.check-fails": "/outputs?failing=true",
  "rscaler.certificate-ends": "/admin/counters",
  "rscaler.samples-lost": "/admin/counters",
  "rscaler.backup-old": "/admin/backup-plans",
  "rscaler.rule-fails": "/admin/counters",
};

/** Whether it is a trigger about the control plane itself. Those have no object and no page. */
export function isBuiltIn(trigger: string): boolean {
  return trigger.startsWith("rscaler.");
}

/** The page that shows more of an alert. */
export function pageOf({ trigger, cluster, labels }: Pick<Alert, "trigger" | "cluster" | "labels">): string {
  const about = isBuiltIn(trigger) ? labels["trigger"] : trigger;
  if (about) {
    return `/triggers/${encodeURIComponent(about)}`;
  }
  return trigger.startsWith("rscaler.scaling-") && cluster
    ? scalingPath(cluster)
    : (PLACES_OF_BUILT_IN[trigger] ?? "/peers");
}

/** The labels that tell an alert from others of its trigger and its host, such as `mountpoint=/var`. */
export function ownLabels({ labels }: Alert): string[] {
  return Object.entries(labels)
    .filter(([key]) => !["alertname", "node", "cluster", "suggestion"].includes(key))
    .map((pair) => pair.join("="));
}

/** The labels by which a mute finds an alert. The right to mute it goes by its cluster, which its series may not name. */
export function labelsToMute({ labels, node, cluster }: Alert): Record<string, string> {
  return { ...labels, ...(node && { node }), ...(cluster && { cluster }) };
}

/** The address of its runbook. It may be made of labels, which hosts choose, so only one of the web counts. */
export function runbookOf({ annotations }: Pick<Alert, "annotations">): string | null {
  const url = annotations["runbook_url"]?.trim() ?? "";
  return /^https?:\/\//i.test(url) ? url : null;
}
