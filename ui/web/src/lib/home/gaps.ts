/** Where silence means nothing, because nobody is looking or listening. */

import type { Schemas } from "../../api/client";
import { isReadOn } from "../fleet/fleet";
import { listText } from "../graphs/value";
import type { Trouble } from "../incidents/troubles";
import { usesDefault } from "../receivers/users";
import { watchPath } from "../setup/paths";
import { agoText } from "../time";
import { watchesHost } from "../triggers/clusters";
import { hasSteps } from "../triggers/form/rateLimits";

export interface Gap {
  text: string;
  /** The next step, for admins. */
  act?: { text: string; to: string };
  /** It hides no trouble from Fleet, so Fleet may still say that all is quiet. */
  isMinor?: boolean;
}

interface Fleet {
  nodes: readonly Schemas["Node"][];
  stands: readonly Schemas["NodeState"][];
  counters: readonly Schemas["Counter"][];
  /** Absent if the person can't see all of them. */
  triggers?: readonly Schemas["Trigger"][] | undefined;
  /** The standing advice of the control plane. */
  advice?: readonly Trouble[];
}

const CHOOSE_RECEIVER = { text: "Choose a receiver", to: "/notifications" };

/** Hosts of which nothing is read, clusters that no trigger watches, and messages that reach nobody, in this order. */
export function gapsOf(fleet: Fleet, now = Date.now()): Gap[] {
  const gaps = [silentHosts(fleet, now), unreadHosts(fleet), unwatchedClusters(fleet), ...unheard(fleet)];
  return gaps.filter((gap) => gap !== null);
}

function who(hosts: readonly { name: string }[]): string {
  const names = hosts.map(({ name }) => name);
  return `${listText(names, 2)} ${names.length === 1 ? "is" : "are"}`;
}

/** The hosts whose readings have stopped, such as those whose agent no longer sends. */
function silentHosts({ nodes, stands }: Fleet, now: number): Gap | null {
  const contacts = new Map(stands.map(({ node, state, last_contact }) => [node, state === "not-read" && last_contact]));
  const silent = nodes.filter(({ name }) => contacts.get(name));
  if (silent.length === 0) {
    return null;
  }
  const last = Math.max(...silent.map(({ name }) => Date.parse(contacts.get(name) || "")));
  return { text: `${who(silent)} silent: the last reading was ${agoText(last, now)}.` };
}

function unreadHosts({ nodes, stands, counters }: Fleet): Gap | null {
  const neverRead = stands.filter(({ state, last_contact }) => state === "not-read" && !last_contact);
  const names = new Set(neverRead.map(({ node }) => node));
  const unread = nodes.filter(({ name }) => names.has(name));
  const lacking = unread.filter(
    ({ cluster, ssh_profile }) =>
      !(ssh_profile && counters.some((one) => one.type !== "record" && isReadOn(one, cluster))),
  );
  const [first] = lacking;
  if (first) {
    const act = first.ssh_profile
      ? { text: "Collect metrics", to: watchPath(first.cluster) }
      : { text: `Give ${first.name} an SSH profile`, to: `/admin/nodes/${encodeURIComponent(first.name)}` };
    return { text: `${who(lacking)} not monitored yet.`, act };
  }
  return unread.length > 0 ? { text: `${who(unread)} waiting for a reading.` } : null;
}

function unwatchedClusters({ nodes, triggers }: Fleet): Gap | null {
  if (!triggers) {
    return null;
  }
  const enabled = triggers.filter(isEnabled);
  if (triggers.length > 0 && enabled.length === 0) {
    return { text: "All triggers are disabled." };
  }
  const clusters = [...new Set(nodes.map(({ cluster }) => cluster))];
  const watched = new Set(
    nodes.filter((node) => enabled.some((one) => watchesHost(one, node))).map((node) => node.cluster),
  );
  const unwatched = clusters.filter((cluster) => !watched.has(cluster));
  const [first] = unwatched;
  if (!first) {
    return null;
  }
  const named = `the ${unwatched.length === 1 ? "cluster" : "clusters"} ${listText(unwatched)}`;
  return {
    text: `No trigger watches ${triggers.length === 0 ? "your hosts yet" : named}.`,
    act: { text: "See suggested triggers", to: watchPath(first) },
  };
}

function isEnabled({ enabled }: { enabled?: boolean | undefined }): boolean {
  return enabled !== false;
}

/** Whether a gap tells of this advice already. */
export function isGap(advice: Trouble): boolean {
  return isUnheard(advice) || advice.cause === "unwatched";
}

/** Advice that is about receivers, but about none of them: some messages reach nobody. */
function isUnheard({ check, object, cause }: Trouble): boolean {
  return check === "receivers" && !object && cause !== "no-heartbeat";
}

function unheard({ advice = [], triggers = [] }: Fleet): Gap[] {
  // A trigger that repairs is of use even if it tells nobody.
  const isMinor = !triggers.some((one) => usesDefault(one) && !one.escalate && !hasSteps(one));
  return advice.filter(isUnheard).map(({ message }) => ({
    text: `${message.charAt(0).toUpperCase()}${message.slice(1)}.`,
    act: CHOOSE_RECEIVER,
    isMinor,
  }));
}
