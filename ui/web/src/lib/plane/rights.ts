/** Who may do what, and where. The API decides; the page follows its rules so that it does not offer what would be refused. */

import type { Role, Schemas } from "../../api/client";
import type { Document, Kind } from "../../api/kinds";
import { listText } from "../graphs/value";
import { ALL_CLUSTERS, clustersOf } from "../triggers/clusters";
import { fixedLabels } from "../triggers/selector";

export type Grant = Schemas["Grant"];
export type Right = Role | "terminals" | "secrets";
type Labels = Record<string, string>;

/** A cluster or a host. If the host is not known, `cluster` counts. With neither, only `labels` tell where it is. */
export interface Place {
  cluster?: string | null | undefined;
  node?: string | null | undefined;
  labels?: Labels | undefined;
  /** The job to which this belongs. Grants for jobs hold only here. */
  job?: string | null | undefined;
  /** Nothing but the job is known, so a grant for any cluster or label may do. */
  isOpen?: true;
}

/** Where a right must hold. With several places, it must hold in all of them. */
export type Where = "everywhere" | "somewhere" | Place | Place[];

/** A right, and where it must hold. */
export type Need = [Right, Where];

/** The clusters and hosts by their names. */
export interface Fleet {
  clusters: ReadonlyMap<string, { labels?: Labels }>;
  nodes: ReadonlyMap<string, { cluster: string; labels?: Labels }>;
}

/** The roles whose rights each role has. */
const INCLUDED: Record<Role, Role[]> = {
  push: ["push"],
  query: ["query"],
  viewer: ["query", "viewer"],
  operator: ["push", "query", "viewer", "operator"],
  admin: ["push", "query", "viewer", "operator", "admin"],
};

function gives({ role, terminals, secrets }: Grant, right: Right): boolean {
  switch (right) {
    case "terminals":
      return terminals ?? INCLUDED[role].includes("operator");
    case "secrets":
      return secrets ?? role === "admin";
    default:
      return INCLUDED[role].includes(right);
  }
}

function covers({ clusters = [], labels = "", jobs = [] }: Grant, place: Place, fleet?: Fleet): boolean {
  if (jobs.length > 0 && !jobs.includes(place.job ?? "")) {
    return false;
  }
  if (place.isOpen) {
    return true;
  }
  const node = fleet?.nodes.get(place.node ?? "");
  const cluster = node?.cluster ?? place.cluster ?? "";
  // A host has its own labels and those of its cluster, even if both have the same key.
  const has = [place.labels, node?.labels, fleet?.clusters.get(cluster)?.labels].flatMap((some) =>
    Object.entries(some ?? {}).map(([key, value]) => `${key}=${value}`),
  );
  const wanted = labels.split(",").filter(Boolean);
  return (clusters.length === 0 || clusters.includes(cluster)) && wanted.every((label) => has.includes(label));
}

export function isForJobs({ jobs = [] }: Grant): boolean {
  return jobs.length > 0;
}

export function isLimited(grant: Grant): boolean {
  return !covers(grant, {});
}

/** Whether the grants give this right there. Rights add up: no grant takes away what another one gives. */
export function allows(grants: readonly Grant[], right: Right, where: Where, fleet?: Fleet): boolean {
  const giving = grants.filter((grant) => gives(grant, right));
  if (where === "somewhere") {
    // A grant for jobs lets its holder look around, but act only on those jobs.
    return giving.some((grant) => right === "viewer" || !isForJobs(grant));
  }
  const places = where === "everywhere" ? [] : [where].flat();
  return (places.length > 0 ? places : [{}]).every((place) => giving.some((grant) => covers(grant, place, fleet)));
}

/** Users and their rights are shown only to viewers of everything. */
export function needToRead(kind: Kind): Need {
  const isOfAccess = ["user", "token", "group", "identity-provider"].includes(kind);
  return ["viewer", isOfAccess ? "everywhere" : "somewhere"];
}

/** What it takes to change this object or, without one, to create one of this kind. */
export function needToChange(kind: Kind, object?: Document): Need {
  const right = kind === "secret" ? "secrets" : kind === "maintenance-window" ? "operator" : "admin";
  const placeOf = PLACES[kind];
  return [right, !placeOf ? "everywhere" : object ? placeOf(object) : "somewhere"];
}

/** Steps and triggers may lead to other clusters. The page does not follow them, so the API may still refuse. */
function namedPlace(object: Document): Where {
  const { cluster, node } = object as Place;
  return cluster || node ? { cluster, node } : "somewhere";
}

export function placesOfTrigger(trigger: Schemas["Trigger"]): Place[] {
  return clustersOf(trigger).map((cluster) => (cluster === ALL_CLUSTERS ? {} : { cluster }));
}

function placeOfWindow(window: Document): Where {
  const { node_labels, alert_labels } = window as Schemas["MaintenanceWindow"];
  // Any other label may be on the alerts of any cluster.
  if (alert_labels) {
    return { cluster: fixedLabels(alert_labels)["cluster"] };
  }
  return node_labels ? { labels: fixedLabels(node_labels) } : namedPlace(window);
}

/** Where the objects of a kind are. The kinds that are missing here are shared by all clusters. */
const PLACES: Partial<Record<Kind, (object: Document) => Where>> = {
  cluster: ({ name }) => ({ cluster: name }),
  node: ({ name }) => ({ node: name }),
  dashboard: ({ cluster }) => (cluster ? { cluster: String(cluster) } : "everywhere"),
  trigger: (trigger) => placesOfTrigger(trigger as Schemas["Trigger"]),
  schedule: namedPlace,
  job: (job) => placeOfJob(job as Schemas["Job"]),
  "scaling-policy": namedPlace,
  "maintenance-window": placeOfWindow,
  counter: ({ clusters }) => ((clusters ?? []) as string[]).map((cluster) => (cluster === "*" ? {} : { cluster })),
  secret: ({ labels }) => ({ cluster: labels?.["cluster"], labels }),
};

/** Where a run acts, as far as its tasks tell. */
export function placesOfRun({ cluster, node, job }: Place, tasks: readonly Place[] = []): Where {
  const places = tasks.filter((task) => task.node).map((task) => ({ node: task.node, cluster, job }));
  if (places.length > 0) {
    return places;
  }
  return cluster || node ? { cluster, node, job } : job ? { job, isOpen: true } : "somewhere";
}

export function placeOfJob({ name, cluster }: Pick<Schemas["Job"], "name" | "cluster">): Where {
  return placesOfRun({ cluster, job: name });
}

/** Such as `operator of web, without terminals`. */
export function grantText(grant: Grant): string {
  const { role, clusters = [], labels, jobs = [] } = grant;
  const place = [
    jobs.length > 0 && `for ${jobs.length > 1 ? "jobs" : "job"} ${jobs.join(", ")}`,
    clusters.length > 0 && `of ${clusters.join(", ")}`,
    labels && `where ${labels}`,
  ].filter(Boolean);
  const unusual = (["terminals", "secrets"] as const)
    .filter((right) => gives(grant, right) !== gives({ role }, right))
    .map((right) => `${grant[right] ? "with" : "without"} ${right}`);
  return [[role, ...(place.length > 0 ? place : ["of everything"])].join(" "), ...unusual].join(", ");
}

/** The grants in the document of a user, token or group, without those of its groups. */
export function grantsIn(object: Document): Grant[] {
  const { role, terminals, secrets, grants = [] } = object as Partial<Grant> & { grants?: Grant[] };
  return role ? [{ role, terminals, secrets }, ...grants] : grants;
}

/** The roles of a user, token or group in words: its own, then those of its groups. */
export function rolesOf(object: Document, groups: readonly Document[]): { text: string; group: string | null }[] {
  const roles = (one: Document, group: string | null) =>
    [...new Set(grantsIn(one).map(grantText))].map((text) => ({ text, group }));
  const joined = groups.filter(({ name }) => [object["groups"]].flat().includes(name));
  return [...roles(object, null), ...joined.flatMap((group) => roles(group, group.name))];
}

const HOLDERS = ["user", "group", "token"] as const;

/** The users, groups and valid tokens that have a right there, each with a role that gives it. Global roles come last. */
export function holdersOf(all: Record<(typeof HOLDERS)[number], Document[]>, [right, where]: Need, fleet: Fleet) {
  const giving = (one: Document) => grantsIn(one).find((grant) => allows([grant], right, where, fleet));
  const groups = all.group.filter(giving);
  const hasExpired = ({ expires }: Document) => Date.parse(String(expires)) <= Date.now();
  const holders = HOLDERS.flatMap((kind) =>
    all[kind].flatMap((one) => {
      const own = giving(one);
      const group = groups.find(({ name }) => [one["groups"]].flat().includes(name));
      const why = own ? grantText(own) : group && `in group ${group.name}`;
      return why && !hasExpired(one)
        ? [{ kind, name: one.name, why, isGlobal: own !== undefined && !isLimited(own) }]
        : [];
    }),
  );
  return holders.sort((a, b) => Number(a.isGlobal) - Number(b.isGlobal));
}

/** Says of which of these clusters the triggers are hidden, or is `null`. A role for some hosts does not show their triggers. */
export function unseenTriggersText(
  clusters: readonly string[],
  seesWhole: (cluster: string) => boolean,
): string | null {
  const unseen = clusters.filter((cluster) => !seesWhole(cluster));
  const which = unseen.length < clusters.length ? ` of ${listText(unseen)}` : "";
  return unseen.length > 0 ? `Triggers${which} can't be seen with your role.` : null;
}

/** A plain name means a user. `system` is the only actor without a slash. */
export function actorOf(typed: string): string {
  const text = typed.trim();
  return text === "" || text === "system" || text.includes("/") ? text : `user/${text}`;
}

/** The name in `user/NAME`, `token/NAME` or `oidc/PROVIDER/NAME`. A name from a provider may contain slashes. */
export function personOf(actor: string): string {
  return actor.replace(/^(oidc\/)?[^/]*\//, "");
}
