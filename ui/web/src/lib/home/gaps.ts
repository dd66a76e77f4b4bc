/** Where silence means nothing, because nobody is looking or listening. */

import type { Schemas } from "../../api/client";
import { isReadOn } from "../fleet/fleet";
import { listText, plural } from "../graphs/value";
import { watchPath } from "../setup/paths";
import { watches } from "../triggers/clusters";

export interface Gap {
  text: string;
  /** The next step, for admins. */
  act?: { text: string; to: string };
}

interface Fleet {
  nodes: readonly Schemas["Node"][];
  stands: readonly Schemas["NodeState"][];
  counters: readonly Schemas["Counter"][];
  /** Absent if the person can't see all of them. */
  triggers?: readonly Schemas["Trigger"][] | undefined;
  /** The default receivers, if they are known. */
  usual?: readonly string[] | undefined;
}

/** The first of these: hosts of which nothing is read, hosts or clusters that no trigger watches, triggers that reach nobody. */
export function gapOf({ nodes, stands, counters, triggers, usual }: Fleet): Gap | null {
  const silent = new Map(stands.filter(({ state }) => state === "not-read").map((stand) => [stand.node, stand]));
  const unread = nodes.filter(({ name }) => silent.has(name));
  const who = (some: typeof unread) =>
    `${listText(
      some.map(({ name }) => name),
      2,
    )} ${some.length === 1 ? "is" : "are"}`;
  const lacking = unread.filter(
    ({ name, cluster, ssh_profile }) =>
      !silent.get(name)?.last_contact &&
      !(ssh_profile && counters.some((one) => one.type !== "record" && isReadOn(one, cluster))),
  );
  const [first] = lacking;
  if (first) {
    const act = first.ssh_profile
      ? { text: "Collect metrics", to: watchPath(first.cluster) }
      : { text: `Give ${first.name} an SSH profile`, to: `/admin/nodes/${encodeURIComponent(first.name)}` };
    return { text: `${who(lacking)} not monitored yet.`, act };
  }
  if (unread.length > 0) {
    return { text: `${who(unread)} waiting for a reading.` };
  }
  if (nodes[0] && triggers?.length === 0) {
    return {
      text: "No trigger watches your hosts yet.",
      act: { text: "See suggested triggers", to: watchPath(nodes[0].cluster) },
    };
  }
  if (triggers?.length && triggers.every(({ enabled }) => enabled === false)) {
    return { text: "All triggers are disabled." };
  }
  const enabled = triggers?.filter((one) => one.enabled !== false);
  const unwatched = [...new Set(nodes.map(({ cluster }) => cluster))].filter((cluster) =>
    enabled?.every((one) => !watches(one, cluster)),
  );
  if (unwatched[0]) {
    return {
      text: `No trigger watches the ${unwatched.length === 1 ? "cluster" : "clusters"} ${listText(unwatched)}.`,
      act: { text: "See suggested triggers", to: watchPath(unwatched[0]) },
    };
  }
  return usual?.length === 0 ? unheard(triggers ?? []) : null;
}

/** Triggers whose only effect is a message to the default receivers. With `notify: []` somebody has chosen silence. */
function unheard(triggers: readonly Schemas["Trigger"][]): Gap | null {
  const names = triggers
    .filter(
      ({ enabled, notify, escalate, steps, job }) =>
        enabled !== false && !notify && !escalate && !steps?.length && !job,
    )
    .map(({ name }) => name);
  const who = names.length === 1 ? `The trigger ${names[0]} notifies` : `${plural(names.length, "trigger")} notify`;
  return names.length === 0
    ? null
    : { text: `${who} nobody.`, act: { text: "Choose a receiver", to: "/notifications" } };
}
