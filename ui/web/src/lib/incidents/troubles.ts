/** The list of what is wrong now, and how it relates to incidents. */

import type { Schemas } from "../../api/client";
import { clusterPath, hostPath, scalingPath, servicesPath } from "../navigation/paths";
import { SERVER_TYPES } from "../setup/serverTypes";
import { isOfHost } from "../triggers/triggers";
import type { Incident } from "./incidents";

export type Trouble = Schemas["Trouble"];

const PAGES_OF_CHECKS: Record<string, string> = {
  checks: "/outputs?failing=true",
  receivers: "/notifications",
  triggers: "/triggers",
  backups: "/admin/backup-plans",
  schedules: "/jobs?kind=schedule",
};

/** The name of the object that it is about: `load` of `counter/load`. */
export function objectName({ object }: Trouble): string | undefined {
  return object?.slice(object.indexOf("/") + 1);
}

/** Whether a host answers, but fails to read a server. */
export function isOfServer({ check, node, cause, object, cluster }: Trouble): boolean {
  // The counter of a pack is named after it. The peer may add the cluster, and a number if the name is taken.
  const packs = SERVER_TYPES.map(({ value }) => value).join("|");
  const isOfPack = new RegExp(`^counter/(${packs})(-${cluster})?(-\\d+)?$`).test(String(object));
  return check === "checks" && Boolean(node) && !isOfHost(cause) && isOfPack;
}

/** Whether it can wait for good. What has failed can't, nor can a paused control plane, in which no trigger fires. */
export function isAdvice({ trigger, status, cause }: Trouble): boolean {
  return !trigger && status !== "failed" && cause !== "paused";
}

/** The page on which it can be looked into, or mended. */
export function pageOfTrouble(trouble: Trouble): string {
  const { check, node, cluster, object } = trouble;
  const name = encodeURIComponent(objectName(trouble) ?? "");
  if (check === "scaling" && cluster) {
    return scalingPath(cluster);
  }
  if (check === "inventories" && cluster) {
    return clusterPath(cluster);
  }
  if (object?.startsWith("trigger/")) {
    return `/triggers/${name}`;
  }
  const kind = object?.split("/")[0];
  if (["scripts", "packs"].includes(check) && kind && ["job", "schedule", "action", "dashboard"].includes(kind)) {
    return `/${kind}s/${name}`;
  }
  if (node) {
    const readings = isOfServer(trouble) ? servicesPath(node) : `${hostPath(node)}?view=outputs`;
    return isOfHost(trouble.cause) ? hostPath(node) : readings;
  }
  return object?.startsWith("counter/") ? `/admin/counters/${name}` : (PAGES_OF_CHECKS[check] ?? "/peers");
}

/** Whether a trouble is the cause of an incident: of its own built-in trigger, or of a stored one for the same fault. */
export function explains(trouble: Trouble, { trigger, node, cluster, labels }: Incident): boolean {
  if ((trouble.node ?? null) !== (node ?? null)) {
    return false;
  }
  // Each check has its own incident, unless it fails with its host.
  const counter = labels["counter"] ?? labels["job"];
  const isOfCheck = trouble.object?.startsWith("counter/") && !isOfHost(trouble.cause) && !trouble.caused_by_host;
  if (counter && isOfCheck && trouble.object !== `counter/${counter}`) {
    return false;
  }
  if (trouble.trigger === trigger) {
    return Boolean(node) || !cluster || trouble.cluster === cluster;
  }
  return trouble.told_by === trigger;
}
