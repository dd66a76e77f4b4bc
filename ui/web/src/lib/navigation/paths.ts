import { KINDS, type Kind } from "../../api/kinds";
import { around, type Range, searchOf } from "../graphs/range";

const name = encodeURIComponent;

export const ALERTS = "/alerts";

export function incidentPath(id: number): string {
  return `/incidents/${id}`;
}

/** A path with those of the parameters that have a value. */
export function pathWith(path: string, params: Record<string, string | null | undefined>): string {
  const given = Object.entries(params).filter((entry): entry is [string, string] => Boolean(entry[1]));
  return given.length > 0 ? `${path}?${new URLSearchParams(given)}` : path;
}

/** The kinds that are listed on a page of their own. */
const OWN_LISTS: Partial<Record<Kind, string>> = {
  node: "/",
  trigger: "/triggers",
  job: "/jobs?kind=job",
  schedule: "/jobs?kind=schedule",
  dashboard: "/dashboards",
};

/** The page that lists the objects of a kind. */
export function listPath(kind: Kind): string {
  return OWN_LISTS[kind] ?? `/admin/${KINDS[kind].path}`;
}

/** The first page, with its hosts narrowed by these filters. */
export function fleetPath(filter: { cluster?: string | null | undefined; state?: string }): string {
  return pathWith("/", filter);
}

export function hostPath(node: string): string {
  return `/hosts/${name(node)}`;
}

/** A page with graphs, around the time of something that has happened. Without an end it still lasts. */
export function pathAt(path: string, begin: string, end: string | null | undefined): string {
  const now = Date.now();
  return `${path}?${searchOf(around(Date.parse(begin), end ? Date.parse(end) : now, now))}`;
}

/** The page that shows the MBeans of a JVM. */
export function mbeansPath({ node, jvm }: { node: string; jvm: string }): string {
  return `/nodes/${name(node)}/jvms/${name(jvm)}`;
}

/** The page of a JVM, with its tab Graphs. */
export function jvmPath(place: { node: string; jvm: string }): string {
  return `${mbeansPath(place)}?view=graphs`;
}

export function clusterPath(cluster: string): string {
  return `/clusters/${name(cluster)}`;
}

interface GraphsPlace {
  cluster: string;
  node?: string | null | undefined;
  jvm?: string | null | undefined;
}

/** The page with all graphs of a JVM, a host or a cluster. */
export function graphsPath({ cluster, node, jvm }: GraphsPlace, range: Range): string {
  if (node && jvm) {
    return `${jvmPath({ node, jvm })}&${searchOf(range)}`;
  }
  return `${node ? hostPath(node) : clusterPath(cluster)}?${searchOf(range)}`;
}

export const SET_UP_SCALING = "/scaling/+new";

/** How many hosts a cluster has and should have, and why. */
export function scalingPath(cluster: string): string {
  return `${clusterPath(cluster)}?view=scaling`;
}

/** The page with a terminal on a host. */
export function terminalPath(node: string): string {
  return `${hostPath(node)}/terminal`;
}

export function schedulePath(schedule: string): string {
  return `/schedules/${name(schedule)}`;
}

export function jobPath(job: string): string {
  return `/jobs/${name(job)}`;
}

export function projectPath(project: string): string {
  return `/projects/${name(project)}`;
}

/** The events about an object. */
export function historyPath(kind: string, object: string): string {
  return `/events?object=${kind}&name=${name(object)}`;
}

/** The run or task of an entry in a host's history, if it has one. */
export function changePath({ run, task }: { run?: number | null; task?: number | null }): string | undefined {
  return run ? `/runs/${run}` : task ? `/tasks/${task}` : undefined;
}

/** The page of a host, scrolled to its servers and JVMs. */
export function servicesPath(node: string): string {
  return `${hostPath(node)}?view=jvms`;
}
