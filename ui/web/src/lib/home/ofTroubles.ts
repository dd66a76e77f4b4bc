/** What Fleet lists of the control plane's own list of problems. */

import { silentJvms } from "../fleet/silentJvms";
import { listText, plural } from "../graphs/value";
import type { Incident } from "../incidents/incidents";
import { explains, objectName, pageOfTrouble, type Trouble } from "../incidents/troubles";
import { jvmPath } from "../navigation/paths";
import { groupsOf } from "../sort";
import { isOfHost } from "../triggers/triggers";
import type { Concern } from "./concern";
import { aboutIncidents } from "./ofIncidents";

/** A row, and the troubles that it stands for. */
type Row = Omit<Concern, "since"> & { troubles: readonly Trouble[] };

const READINGS = { to: "/outputs?failing=true", act: "See readings" };

/** Causes that say more than the status, and so are shown as the state. */
const STATES: Record<string, string> = {
  unreachable: "unreachable",
  authentication: "unreachable",
  "host-key": "key-not-trusted",
  critical: "critical",
  warning: "warning",
  unknown: "unknown",
};

const TITLES: Record<string, string> = { backups: "Backups", receivers: "Receivers" };

/** One row for each cause, with all its hosts. If the cause has incidents, the row stands for them too. */
export function ofTroubles(troubles: readonly Trouble[], incidents: readonly Incident[]): Concern[] {
  const jvms = ofJvms(withHostFaults(troubles));
  const rows = [...groupsOf(jvms.others, keyOf).map(ofCause), ...jvms.rows];
  return rows.map(({ troubles: own, ...row }) => {
    const [incident, ...others] = incidents.filter((one) => own.some((trouble) => explains(trouble, one)));
    // Only the page of a host offers to trust its key.
    const link = row.state === "key-not-trusted" && { to: row.to, act: row.act };
    return { ...row, since: null, ...(incident && aboutIncidents([incident, ...others])), ...link };
  });
}

/** The JVMs and exporters of a dead host can't answer either. Their troubles get its cause, and keep their triggers. */
function withHostFaults(troubles: readonly Trouble[]): Trouble[] {
  const faults = new Map(troubles.filter((one) => one.node && isOfHost(one.cause)).map((one) => [one.node, one]));
  return troubles.map((one) => {
    const fault = faults.get(one.node);
    return fault && one.caused_by_host ? { ...fault, trigger: one.trigger ?? null, told_by: one.told_by ?? null } : one;
  });
}

/** A fault of a host is one cause, however many counters it stops. */
function keyOf({ check, cause, object, node, cluster, peer }: Trouble) {
  return isOfHost(cause) && node ? [check, cause] : [check, cause, object, node ? null : cluster, peer];
}

/** The row of a counter names its hosts, but no cluster. So a reading of a cluster keeps its whole message. */
function rowText({ check, node, cluster, message, detail }: Trouble): string {
  return check === "checks" && cluster && !node ? message : (detail ?? message);
}

function ofCause(troubles: [Trouble, ...Trouble[]]): Row {
  const [first] = troubles;
  const { check, status, cause, node, peer, cluster } = first;
  const hosts = [...new Set(troubles.flatMap((one) => one.node ?? []))];
  const words = rowText(first);
  const isAlike = troubles.every((one) => rowText(one) === words);
  const onHosts = `on ${listText(hosts)}${isAlike || hosts.length === 1 ? ":" : `; ${node} says:`} ${words}`;
  const row = {
    troubles,
    id: JSON.stringify(["trouble", keyOf(first)]),
    state: STATES[cause] ?? (check === "checks" || status === "failed" ? "failing" : "warning"),
    what: objectName(first) ?? peer ?? cluster ?? TITLES[check] ?? "Control plane",
    to: pageOfTrouble(first),
    act: "Open",
    trouble: first,
  };
  if (cause === "keyring") {
    // Only the command line handles keys, so no page says what to do.
    return { ...row, cause: `${words}: ${first.advice}` };
  }
  if (!node) {
    return { ...row, cause: isAlike ? words : `${words} (and ${troubles.length - 1} more)` };
  }
  if (!isOfHost(cause)) {
    return { ...row, cause: onHosts, ...(hosts.length > 1 && READINGS) };
  }
  return hosts.length > 1
    ? { ...row, what: plural(hosts.length, "host"), cause: onHosts, to: "/?state=unreachable", act: "See hosts" }
    : { ...row, what: node, cause: words, act: cause === "host-key" ? "See its key" : "Open" };
}

/** A JVM that can't be read is one cause, too. `others` are the troubles that have a further one. */
function ofJvms(troubles: readonly Trouble[]): { rows: Row[]; others: Trouble[] } {
  const readings = troubles.map((one) => ({
    node: one.node ?? "",
    failure: { code: one.cause },
    jvms: one.jvms ?? [],
  }));
  const found = silentJvms(readings);
  const further = new Set<unknown>(found.others);
  const ofSilent = troubles.filter((_, at) => !further.has(readings[at]));
  const rows = groupsOf(found.silent, ({ jvm, verdict }) => [jvm, verdict]).map((same) => {
    const [first] = same;
    const hosts = same.map(({ node }) => node);
    const reason = same.every((one) => one.reason === first.reason) ? `: ${first.reason}` : "";
    return {
      troubles: ofSilent.filter(({ node }) => hosts.includes(node ?? "")),
      id: JSON.stringify(["jvm", first.jvm, first.verdict]),
      state: "unreachable",
      what: first.jvm,
      cause: `${first.verdict} on ${listText(hosts)}${reason}`,
      ...(same.length > 1 ? READINGS : { to: jvmPath(first), act: "Open" }),
    };
  });
  return { rows, others: troubles.filter((_, at) => further.has(readings[at])) };
}
