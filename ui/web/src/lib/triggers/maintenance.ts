import type { Schemas } from "../../api/client";
import { subjectsOf } from "./triggers";

export type Window = Schemas["MaintenanceWindow"];

export type Labelled = Pick<Schemas["Node"], "name" | "labels">;

/** What a window mutes, in words. */
export function scopeText({ cluster, node, trigger, node_labels }: Partial<Window>): string {
  return trigger ? `trigger ${trigger}` : (node ?? cluster ?? `hosts with ${node_labels}`);
}

/** What a window holds back, in words. */
export function heldText({ only }: Partial<Window>): string {
  return only ? `only ${only}` : "messages and steps";
}

/** Whether labels fit a selector such as `role=db,zone!=b,ssd,!spare`. */
function fits(selector: string, labels: Record<string, string>): boolean {
  return selector.split(",").every((term) => {
    const [key = "", value] = term.split(/!=|==?/).map((part) => part.trim());
    if (value === undefined) {
      return key.startsWith("!") ? !Object.hasOwn(labels, key.slice(1)) : Object.hasOwn(labels, key);
    }
    return (labels[key] === value) !== term.includes("!=");
  });
}

export function byLastEnd(a: Window, b: Window): number {
  return Date.parse(b.to) - Date.parse(a.to);
}

export function isActive({ from, to }: Window, now: number): boolean {
  return Date.parse(from) <= now && now < Date.parse(to);
}

/** The windows that cover a cluster, the trigger, or one of these hosts, whatever the time. The one that ends last comes first. */
export function covering(
  windows: readonly Window[],
  cluster: string,
  nodes: readonly Labelled[],
  trigger?: string,
): Window[] {
  const covers = ({ node, node_labels: selector }: Window, host: Labelled) =>
    selector ? fits(selector, host.labels ?? {}) : node === host.name;
  return windows
    .filter((one) =>
      one.trigger ? one.trigger === trigger : one.cluster === cluster || nodes.some((host) => covers(one, host)),
    )
    .sort(byLastEnd);
}

/** The maintenance window, if any, that keeps the triggers of a cluster silent now, or those for one node. Of several, the one that ends last. */
export function mutes(
  windows: readonly Window[],
  cluster: string | undefined,
  node: string | null | undefined,
  now: number,
  { trigger, nodes = [] }: { trigger?: string; nodes?: readonly Labelled[] } = {},
): Window | undefined {
  const covers = (one: Window) => {
    if (one.node_labels) {
      const host = nodes.find(({ name }) => name === node);
      return host !== undefined && fits(one.node_labels, host.labels ?? {});
    }
    if (one.trigger) {
      return one.trigger === trigger;
    }
    return one.cluster ? one.cluster === cluster : Boolean(node) && one.node === node;
  };
  return windows.filter((one) => isActive(one, now) && covers(one)).sort(byLastEnd)[0];
}

/** The maintenance window that keeps a trigger silent: for its whole cluster, or for each host on which it is not ok. */
export function mutesAll(
  windows: readonly Window[],
  { name, cluster }: Schemas["Trigger"],
  state: Schemas["TriggerState"] | undefined,
  now: number,
  nodes: readonly Labelled[] = [],
): Window | undefined {
  const about = { trigger: name, nodes };
  const worst = state ? subjectsOf(state).filter((one) => one.state === state.state && one.state !== "ok") : [];
  const found = worst.map(({ node }) => mutes(windows, cluster, node, now, about));
  return mutes(windows, cluster, null, now, about) ?? (found.every(Boolean) ? found[0] : undefined);
}

/** When the cooldown or the maintenance ends that holds a firing back. */
export function heldUntil(
  { held_back, cooldown_until }: Schemas["TriggerFiring"],
  windows: readonly Window[],
): string | null {
  return windows.find(({ name }) => held_back === `maintenance ${name}`)?.to ?? cooldown_until ?? null;
}
