/** The form for a new run: what is entered in it, and what the API gets of that. */

import type { Schemas } from "../../api/client";
import type { Chosen, Start, Target } from "./target";

export interface Wanted extends Chosen {
  nodes: string[];
  kind: "command" | "action";
  command: string;
  action: string;
  sudo: boolean;
  timeout: string;
  /** Counts are texts while they are empty or mistyped. Their inputs keep a mistyped one from being sent. */
  batch: number | string;
  failures: string;
  canary: number | string;
  pause: string;
  order: string;
  health: string;
  /** Conditions on labels, and patterns of names, as they are typed. */
  labels: string;
  patterns: string;
  /** What is entered for the parameters of the action. It may be secret, so it is kept only here. */
  values: Record<string, string>;
  /** What is typed into the field for hosts, while no host is chosen by it. */
  search: string;
}

/** What the query string asks for, such as `?node=web01&command=uptime`. */
export function wantedFrom(params: URLSearchParams): Wanted {
  const nodes = params.getAll("node");
  return {
    target: nodes.length > 0 ? "nodes" : "cluster",
    cluster: params.get("cluster") ?? "",
    nodes,
    kind: params.get("action") ? "action" : "command",
    command: params.get("command") ?? "",
    action: params.get("action") ?? "",
    sudo: false,
    timeout: "",
    batch: "",
    failures: "",
    canary: "",
    pause: "",
    order: "",
    health: "",
    labels: "",
    patterns: "",
    values: {},
    search: "",
  };
}

/** Whether a command runs on several hosts, so that it can go from group to group. */
export function isSpread({ kind, target, nodes }: Wanted): boolean {
  return kind === "command" && (target !== "nodes" || nodes.length > 1);
}

/** The share of failures with which a run stops at the first. */
export const FIRST_FAILURE = "0%";

/** Whether a command goes through its hosts a few at a time. Unless a share is entered, it then stops at the first failure. */
export function isPaced(wanted: Wanted): boolean {
  return isSpread(wanted) && Boolean(wanted.batch);
}

/** The request. Empty fields are left out, so that the defaults of the API apply. */
export function requestOf(wanted: Wanted): Partial<Schemas["RunRequest"]> {
  if (wanted.kind === "command") {
    return { command: wanted.command, ...optionsOf(wanted) } as Schemas["RunRequest"];
  }
  const given = Object.entries(wanted.values).filter(([, value]) => value !== "");
  return { action: wanted.action, ...(given.length > 0 ? { with: Object.fromEntries(given) } : {}) };
}

/** The labels and the patterns of names that choose the hosts. */
export function selectorOf({ target, labels, patterns }: Wanted): { labels?: string; nodes?: string[] } {
  if (target === "all") {
    return { nodes: ["*"] };
  }
  const nodes = patterns.split(/[\s,]+/).filter(Boolean);
  return { ...(labels.trim() ? { labels: labels.trim() } : {}), ...(nodes.length > 0 ? { nodes } : {}) };
}

/** The first required parameter that has neither a value nor a default, as a sentence; `null` if there is none. */
export function missingValue({ values }: Wanted, parameters: readonly Schemas["Parameter"][]): string | null {
  const lacking = parameters.find((one) => one.required && !values[one.name] && !one.default);
  return lacking ? `Enter a value for ${lacking.name}.` : null;
}

/** How a command runs. Runs and actions have the same fields for it. */
function optionsOf(wanted: Wanted) {
  const { sudo, timeout, batch, canary, pause, order, health } = wanted;
  const failures = wanted.failures || (isPaced(wanted) ? FIRST_FAILURE : "");
  return {
    ...(sudo ? { sudo } : {}),
    ...(timeout ? { timeout } : {}),
    ...(isSpread(wanted) && batch !== "" ? { batch } : {}),
    ...(isSpread(wanted) && failures ? { max_failures: failures } : {}),
    ...(isSpread(wanted) && canary !== "" ? { canary } : {}),
    ...(isSpread(wanted) && pause ? { batch_pause: pause } : {}),
    ...(isSpread(wanted) && order ? { order } : {}),
    ...(health.trim() ? { health } : {}),
  };
}

/** An action that does what was typed, to be saved. */
export function actionOf(wanted: Wanted): Record<string, unknown> {
  return { type: "command", script: wanted.command, ...optionsOf(wanted) };
}

/** A job that does what was typed; `null` if that would lose its hosts or an option. */
export function jobOf(wanted: Wanted) {
  const { target, cluster, command: script, failures, pause, order, health } = wanted;
  const { sudo, timeout, batch, canary } = optionsOf(wanted);
  const job = { cluster: cluster || undefined, batch, canary, max_failures: failures || undefined };
  return target !== "cluster" || pause || order || health ? null : { ...job, steps: [{ script, sudo, timeout }] };
}

/** What is missing before the run can start, as a sentence; `null` if nothing is. */
export function missingFor({ kind, command, action, target, search }: Wanted, chosen: Target | Start): string | null {
  if ("missing" in chosen) {
    return chosen.missing;
  }
  if (target === "nodes" && search.trim() !== "") {
    return `${search} is not chosen.`;
  }
  if (kind === "command") {
    return command.trim() === "" ? "Type a command." : null;
  }
  return action === "" ? "Choose an action." : null;
}

/** Whether the form can show each of these errors of the API at an input. */
export function hasInputs(
  wanted: Wanted,
  parameters: readonly Schemas["Parameter"][],
  errors: readonly { pointer: string }[],
): boolean {
  const inputs = [
    ...Object.keys(requestOf(wanted)).filter((name) => name !== "with" && name !== "sudo"),
    ...parameters.map(({ name }) => `with/${name}`),
    ...(wanted.target === "selector" ? ["labels", "nodes"] : []),
  ];
  return (
    errors.length > 0 && errors.every(({ pointer }) => inputs.some((name) => `${pointer}/`.startsWith(`/${name}/`)))
  );
}

/** What to enter to run where an earlier run did; `null` if the form can't say exactly that. */
export function sameHosts({ cluster, node, steps: [step, second] }: Schemas["Run"]): Partial<Wanted> | null {
  if (!step || second) {
    return null;
  }
  const { target, nodes } = step;
  if (nodes?.length) {
    return { target: "nodes", nodes };
  }
  if (!target) {
    return null;
  }
  if (target === "cluster" && cluster) {
    return { target, cluster };
  }
  if (typeof target === "string") {
    return target === "node" && node ? { target: "nodes", nodes: [node] } : null;
  }
  return "node" in target || target.cluster
    ? null
    : { target: "selector", labels: target.labels ?? "", patterns: target.nodes?.join(" ") ?? "" };
}
