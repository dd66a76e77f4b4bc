import type { Schemas } from "../../api/client";
import { countText, plural } from "../graphs/value";
import { sorted } from "../sort";
import { failureText, type Objection, troublesByNode } from "../triggers/triggers";

type NodeState = Schemas["NodeState"];

/** The states of nodes, the most urgent first. */
export const STATES = [
  "unreachable",
  "firing",
  "critical",
  "failing",
  "no-data",
  "recovering",
  "pending",
  "not-read",
  "ok",
];

/** The place of a node's worst state in `STATES`; `null` until it is known. */
export function severity({ states: [worst = ""] }: Health): number | null {
  return STATES.includes(worst) ? STATES.indexOf(worst) : null;
}

/** The state of a node in words. */
export function standText({ state, failure, counters, failing, plugin_alerts: alerts }: NodeState): string {
  switch (state) {
    case "unreachable":
      return failureText(failure?.code ?? state);
    case "failing":
      return [
        failing > 0 && `${failing} of ${plural(counters, "counter")} cannot be read`,
        alerts && `${plural(alerts, "plugin")} ${alerts === 1 ? "reports" : "report"} a problem`,
      ]
        .filter(Boolean)
        .join(", ");
    case "not-read":
      return "not read";
    default:
      return state;
  }
}

/** The health of a host, from all that is known about it. */
export interface Health {
  /** All of its states, the worst first; empty until they are known. */
  states: string[];
  /** The worst state in words. */
  why: string;
}

/** The health of a host: whether its counters can be read, and which triggers are not ok on it. It is ok only once both are known. */
export function healthOf(
  stand: NodeState | undefined,
  troubles: readonly Objection[] | undefined,
  criticalPlugin?: string,
): Health {
  const all = (troubles ?? []).map(({ trigger, state }) => ({ state, why: `${trigger}: ${state.replace("-", " ")}` }));
  if (stand && (troubles || stand.state !== "ok")) {
    all.push({ state: stand.state, why: standText(stand) });
  }
  if (criticalPlugin && stand?.plugin_alerts) {
    all.push({ state: "critical", why: `${criticalPlugin}: critical` });
  }
  all.sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const states = [...new Set(all.map(({ state }) => state))];
  return {
    states: states.length > 1 ? states.filter((state) => state !== "ok") : states,
    why: all[0]?.why ?? "not known yet",
  };
}

/** A host: its configuration, and its state as far as that is known. */
export interface Host {
  node: Schemas["Node"];
  stand: NodeState | undefined;
  health: Health;
}

export function hostsOf(
  nodes: readonly Schemas["Node"][],
  stands: readonly NodeState[] | undefined,
  states: readonly Schemas["TriggerState"][] | undefined,
  checks: readonly Schemas["Check"][] = [],
): Host[] {
  const critical = new Map(
    checks.filter(({ plugin }) => plugin?.state === "critical").map(({ node, counter }) => [node, counter]),
  );
  const known = new Map(stands?.map((stand) => [stand.node, stand]));
  const troubles = states && troublesByNode(states);
  return nodes.map((node) => {
    const stand = known.get(node.name);
    return {
      node,
      stand,
      health: healthOf(stand, troubles && (troubles.get(node.name) ?? []), critical.get(node.name)),
    };
  });
}

/** Sorts hosts, the most urgent first. */
export function worstFirst(hosts: readonly Host[]): Host[] {
  const rank = ({ health }: Host) => severity(health) ?? STATES.length;
  return sorted(hosts, ({ node }) => node.name, false).sort((a, b) => rank(a) - rank(b));
}

/** `220 firing, 3 no data`: how many hosts are in each state that is not ok. */
export function troubleText(hosts: readonly Host[]): string {
  const counts = STATES.map(
    (state) => [state, hosts.filter(({ health }) => health.states[0] === state).length] as const,
  );
  return counts
    .filter(([state, count]) => count > 0 && state !== "ok")
    .map(([state, count]) => `${countText(count)} ${state.replace("-", " ")}`)
    .join(", ");
}

/** The labels of a host as `app=shop`. */
export function labelsOf({ labels }: Schemas["Node"]): string[] {
  return Object.entries(labels ?? {}).map(([key, value]) => `${key}=${value}`);
}

/** The merge patch that sets labels such as `a=1, b=2` and takes off others; `null` if one is not written like that. */
export function labelPatch(typed: string, dropped: readonly string[]): Record<string, string | null> | null {
  const patch = new Map<string, string | null>(dropped.map((key) => [key, null]));
  for (const label of typed.split(",").filter((one) => one.trim())) {
    const [, key, value] = /^\s*([^\s=]+)\s*=([^=]+)$/.exec(label) ?? [];
    if (!key || !value?.trim()) {
      return null;
    }
    patch.set(key, value.trim());
  }
  return Object.fromEntries(patch);
}

/** Whether each of the typed words occurs in a host's name, description, cluster, address or labels. */
export function isLike({ node }: Host, typed: string): boolean {
  const texts = [node.name, node.description, node.cluster, node.hostname, ...labelsOf(node)];
  const all = texts.join("\n").toLowerCase();
  return typed
    .toLowerCase()
    .split(/\s+/)
    .every((word) => all.includes(word));
}
