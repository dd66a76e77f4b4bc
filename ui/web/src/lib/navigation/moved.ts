/** Where the addresses of earlier releases lead now. */

import { clusterPath, hostPath, jvmPath } from "./paths";

/** An address, or how to get it from the old query string. The parameters that remain are passed on. */
export type Destination = string | ((params: URLSearchParams) => string);

export const MOVED: Record<string, Destination> = {
  "/hosts": "/",
  "/admin/nodes": "/",
  "/clusters": "/",
  "/scaling": "/",
  "/incidents": "/alerts",
  "/admin/triggers": "/triggers",
  "/admin/jobs": "/jobs?kind=job",
  "/schedules": "/jobs?kind=schedule",
  "/admin/schedules": "/jobs?kind=schedule",
  "/actions": "/jobs?kind=action",
  "/tasks": tasksPage,
  "/dashboards/built-in/host": dashboardPlace,
  "/dashboards/built-in/cluster": dashboardPlace,
};

export function movedTo(destination: Destination, search: string): string {
  const params = new URLSearchParams(search);
  const to = typeof destination === "string" ? destination : destination(params);
  return params.size === 0 ? to : `${to}${to.includes("?") ? "&" : "?"}${params}`;
}

function take(params: URLSearchParams, name: string): string | null {
  const value = params.get(name);
  params.delete(name);
  return value;
}

/** Tasks are listed by their run, their host and their peer. */
function tasksPage(params: URLSearchParams): string {
  const run = take(params, "run");
  if (run) {
    return `/runs/${encodeURIComponent(run)}?view=tasks`;
  }
  const node = take(params, "node");
  if (node) {
    return `${hostPath(node)}?view=history`;
  }
  return params.has("peer") || params.has("state") ? "/peers?view=tasks" : "/runs";
}

function dashboardPlace(params: URLSearchParams): string {
  const node = take(params, "var-node");
  const cluster = take(params, "var-cluster");
  return node ? hostPath(node) : cluster ? clusterPath(cluster) : "/";
}

/** The page with all graphs of the JVM, the host or the cluster that the parameters name. Explore once showed these, too. */
export function placePage(params: URLSearchParams): string {
  const node = take(params, "node");
  const jvm = take(params, "jvm");
  const cluster = take(params, "cluster") ?? "";
  return node ? (jvm ? jvmPath({ node, jvm }) : hostPath(node)) : clusterPath(cluster);
}
