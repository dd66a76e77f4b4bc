/** Where a new run acts: on the host or cluster of the page before, or on what a person chooses. It is never guessed. */

import type { Schemas } from "../../api/client";
import { DELETED, type Machine } from "../fleet/scaling";
import { listText, plural } from "../graphs/value";
import { needsHost } from "../schedules/form";
import type { Labelled } from "../triggers/maintenance";
import { fitsLabels } from "../triggers/selector";
import { SCRIPT_CHOOSES } from "./steps";

/** The limit of the API. */
const NAMED_MAX = 1000;
/** From so many hosts on, the form asks before it starts a run. */
export const WIDE = 50;
const QUERY_LENGTH_MAX = 2000;

/** The path of the form for a new run, with the host or cluster of the present page chosen. */
export function runFrom(pathname: string, search: string): string {
  const query = new URLSearchParams(search);
  const [, kind, name] = /^(?:\/admin)?\/(hosts|nodes|clusters)\/([^/+][^/]*)/.exec(pathname) ?? [];
  const isOfPlace = pathname === "/monitor" || pathname === "/run";
  const nodes = kind ? (kind === "clusters" ? [] : [name ?? ""]) : isOfPlace ? query.getAll("node") : [];
  const cluster = kind === "clusters" ? name : isOfPlace ? query.get("cluster") : null;
  if (nodes.length > 0) {
    // Names in a path are encoded already.
    return `/run?${nodes.map((node) => `node=${kind ? node : encodeURIComponent(node)}`).join("&")}`;
  }
  return cluster ? `/run?cluster=${kind ? cluster : encodeURIComponent(cluster)}` : "/run";
}

/** The cluster or the hosts that were chosen. */
export interface Chosen {
  target: "cluster" | "nodes" | "selector" | "all" | "script";
  cluster: string;
  nodes: readonly string[];
}

/** Where a run will act, as its button says it; or what is missing before it can start. */
export type Target = { on: string; isWide?: true } | { missing: string };

function onHosts(count: number, on: string): Target {
  return count >= WIDE ? { on, isWide: true } : { on };
}

/** Those of the named hosts that are being added or removed. Only a run that names them one by one acts on them. */
export function notInService(machines: readonly Machine[], hosts: readonly string[]): Schemas["LeftOutNode"][] {
  const names = new Set(hosts);
  return machines
    .filter(({ node, stage }) => stage !== "in-service" && names.has(node))
    .map(({ node, stage }) => ({ node, step: 0, reason: stage === "leaving" ? "being removed" : "being added" }));
}

/** Where a run acts that leaves out `out` of `count` hosts. */
function onSome(count: number, out: number, before = ""): Target {
  return count > out
    ? onHosts(count - out, `${before}${count - out} of ${plural(count, "host")}`)
    : { missing: "None of these hosts is in service." };
}

/** `all` are the hosts of all clusters; `undefined` until they are read. `out` of the chosen ones are not in service. */
export function targetOf(
  { target, cluster, nodes }: Chosen,
  all: readonly { name: string; cluster: string }[] | undefined,
  out = 0,
): Target {
  if (target === "nodes" && nodes.length > NAMED_MAX) {
    return { missing: `A run takes at most ${NAMED_MAX} hosts by name. Choose a cluster, labels or all hosts.` };
  }
  if (target === "nodes") {
    return nodes.length === 0
      ? { missing: "Choose the hosts that it runs on." }
      : onHosts(nodes.length, nodes.length > 3 ? plural(nodes.length, "host") : nodes.join(", "));
  }
  if (target === "script") {
    return { on: SCRIPT_CHOOSES };
  }
  if (target === "all") {
    return all && out > 0 ? onSome(all.length, out) : allTarget(all?.length);
  }
  if (!cluster) {
    return { missing: "Choose the cluster that it runs on." };
  }
  if (!all) {
    return { missing: `The hosts of cluster ${cluster} are not known yet.` };
  }
  const count = all.filter((node) => node.cluster === cluster).length;
  if (out > 0) {
    return onSome(count, out, `cluster ${cluster}, `);
  }
  return count === 0
    ? { missing: `Cluster ${cluster} has no hosts.` }
    : onHosts(count, `cluster ${cluster}, ${plural(count, "host")}`);
}

type Host = Pick<Schemas["Node"], "name" | "cluster" | "ssh_profile" | "labels">;

export function chosenHosts({ target, cluster, nodes }: Chosen, all: readonly Host[], selector = {}): Host[] {
  if (target === "selector" && Object.keys(selector).length > 0) {
    return all.filter((node) => fitsSelector(node, selector));
  }
  const named = new Set(target === "nodes" ? nodes : []);
  return all.filter(
    (node) => target === "all" || (target === "cluster" && node.cluster === cluster) || named.has(node.name),
  );
}

/** Names the chosen hosts that no command can reach; `null` if there are none. */
export function withoutSshText(chosen: Chosen, all: readonly Host[] = []): string | null {
  const names = chosenHosts(chosen, all).flatMap((node) => (node.ssh_profile ? [] : node.name));
  return names.length === 0
    ? null
    : `${listText(names)} ${names.length === 1 ? "has" : "have"} no SSH profile, so the command cannot run there.`;
}

/** Where a run on the hosts of a selector acts. `count` is how many fit; `undefined` while that is not known. */
export function selectedTarget(isGiven: boolean, count: number | undefined): Target {
  if (!isGiven) {
    return { missing: "Enter labels or names." };
  }
  if (count === undefined) {
    return { missing: "The hosts that fit are not known yet." };
  }
  return count === 0 ? { missing: "No host fits." } : onHosts(count, plural(count, "host"));
}

/** Where a run on all hosts acts. `count` is `undefined` while it is not known. */
function allTarget(count: number | undefined): Target {
  if (!count) {
    return { missing: count === 0 ? "There are no hosts." : "The hosts are not known yet." };
  }
  return onHosts(count, count === 1 ? "the only host" : `all ${plural(count, "host")}`);
}

/** The path of the form for a new run on these hosts. They are in the fragment if a peer might refuse so long a request. */
export function runOnHostsPath(hosts: readonly string[]): string {
  const query = new URLSearchParams(hosts.map((host) => ["node", host])).toString();
  return `/run${query.length > QUERY_LENGTH_MAX ? "#" : "?"}${query}`;
}

export function runsOnEachHost(action: Schemas["Action"]): boolean {
  return needsHost(action) && action.type !== "deploy-node" && action.type !== "remove-node";
}

/** The button that starts a run, and what it asks first; or what is missing before the run can start. */
export type Start = { label: string; question?: string } | { missing: string };

/** Some actions do not run on each chosen host: they add or remove a host, or need none. `action` is absent for a command. */
export function startOf(chosen: Chosen, where: Target, action?: Schemas["Action"]): Start {
  const cluster = chosen.target === "cluster" && chosen.cluster;
  if (action?.type === "deploy-node") {
    return cluster
      ? { label: `Add 1 host to ${cluster}`, question: "This launches a machine, or takes one from a pool." }
      : { missing: "Choose the cluster that gets the new host." };
  }
  if (action?.type === "remove-node") {
    const named = chosen.target === "nodes" && "on" in where && where.on;
    return cluster || named
      ? { label: `Remove ${named || `1 host from ${cluster}`}`, question: DELETED }
      : { missing: "Choose a cluster, or the hosts to remove." };
  }
  if ("missing" in where) {
    return where;
  }
  if (action && !runsOnEachHost(action)) {
    return { label: "Run once" };
  }
  const question = "You can cancel a run, but that does not undo what it has done on a host.";
  return { label: `Run on ${where.on}`, ...(where.isWide && { question }) };
}

/** Whether a host has these labels, and a name that fits one of these patterns with `*` and `?`. */
export function fitsSelector(host: Labelled, { labels, nodes }: { labels?: string; nodes?: string[] }): boolean {
  const fitsName = (pattern: string) => {
    const parts = [...pattern].map((one) => ({ "*": ".*", "?": "." })[one] ?? one.replace(/\W/, "\\$&"));
    return new RegExp(`^${parts.join("")}$`).test(host.name);
  };
  return (!labels || fitsLabels(labels, host.labels ?? {})) && (nodes?.some(fitsName) ?? true);
}
