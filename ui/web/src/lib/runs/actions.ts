/** An action as its page shows it: how its runs went, and what uses it. */

import type { Schemas } from "../../api/client";
import type { Document } from "../../api/kinds";
import { clusterPath, jobPath, scalingPath, schedulePath } from "../navigation/paths";

export type Action = Schemas["Action"];

export function actionPath(name: string): string {
  return `/actions/${encodeURIComponent(name)}`;
}

/** The share of the ended runs that succeeded, in percent. It is 100 only if none failed, and 0 only if all did. */
export function successRate({ succeeded, failed }: { succeeded: number; failed: number }): number | null {
  if (succeeded + failed === 0) {
    return null;
  }
  const percent = Math.round((100 * succeeded) / (succeeded + failed));
  return Math.max(succeeded > 0 ? 1 : 0, Math.min(failed > 0 ? 99 : 100, percent));
}

/** Whether each typed word is in the name, type, description or labels of an object. */
export function isFound({ name, type, description = "", labels = {} }: Document, search: string): boolean {
  const text = [name, type, description, ...Object.entries(labels).map((pair) => pair.join("="))].join(" ");
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => text.toLowerCase().includes(word));
}

/** The objects that can name an action. */
export interface Referrers {
  triggers: readonly Schemas["Trigger"][];
  schedules: readonly Schemas["Schedule"][];
  jobs?: readonly Schemas["Job"][];
  policies: readonly Schemas["ScalingPolicy"][];
  clusters?: readonly Schemas["Cluster"][];
  actions: readonly Action[];
  /** The receivers of the settings. */
  defaults: readonly string[];
  heartbeat?: string | null | undefined;
}

export interface Use {
  kind: string;
  name: string;
  to: string;
  how: string;
}

/** The objects that name an action, and for what. */
export function usesOf(
  action: string,
  { triggers, schedules, jobs = [], clusters = [], policies, actions, defaults, heartbeat }: Referrers,
): Use[] {
  const inSteps = (steps: readonly { action?: string | null }[] = []) =>
    steps.map((step, at) => step.action === action && (steps.length > 1 ? `step ${at + 1}` : "its only step"));
  const inList = (names: readonly string[] | null | undefined, how: string) => names?.includes(action) && how;
  const used = (kind: string, name: string, to: string, ways: (string | false | undefined)[]): Use => ({
    kind,
    name,
    to,
    how: ways.filter(Boolean).join(", "),
  });
  return [
    ...jobs.map(({ name, steps, notify }) =>
      used("Job", name, jobPath(name), [...inSteps(steps), inList(notify, "receiver")]),
    ),
    ...schedules.map(({ name, steps, notify }) =>
      used("Schedule", name, schedulePath(name), [...inSteps(steps), inList(notify, "receiver")]),
    ),
    ...triggers.map(({ name, steps, notify, escalate }) =>
      used("Trigger", name, `/triggers/${encodeURIComponent(name)}`, [
        ...inSteps(steps),
        inList(notify, "receiver"),
        inList(escalate?.to, "escalation"),
      ]),
    ),
    ...clusters.map(({ name, balancers }) =>
      used("Cluster", name, clusterPath(name), [
        balancers?.some((step) => step.action === action) && "updates load balancers",
      ]),
    ),
    ...policies.map(({ cluster, deploy, remove, balancers }) =>
      used("Scaling of", cluster, scalingPath(cluster), [
        deploy === action && "adds hosts",
        remove === action && "removes hosts",
        balancers?.some((step) => step.action === action) && "updates load balancers",
      ]),
    ),
    ...actions.map((one) => used("Action", one.name, actionPath(one.name), inSteps("steps" in one ? one.steps : []))),
    used("", "Receivers", "/notifications", [
      inList(defaults, "default receiver"),
      heartbeat === action && "heartbeat",
    ]),
  ].filter(({ how }) => how !== "");
}
