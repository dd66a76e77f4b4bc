import { useQueries, useQuery } from "@tanstack/react-query";
import { alerts } from "../../api/alerts";
import { backups } from "../../api/backups";
import { clusterFailures } from "../../api/clusterFailures";
import { deliveryTroubles } from "../../api/deliveries";
import { muteWindows } from "../../api/mutes";
import {
  checks,
  heldRuns,
  nodeStates,
  objects,
  peers,
  running,
  runsSince,
  settings,
  triggerStates,
} from "../../api/queries";
import { scaling } from "../../api/scaling";
import { steadiness } from "../../api/steadiness";
import { useNow } from "../../app/prefs";
import { useUnseenTriggers } from "../../components/hooks/useUnseenTriggers";
import { useAsking } from "../../components/runs/useAsking";
import { unitsOf } from "../../lib/fleet/fleet";
import { gapOf } from "../../lib/home/gaps";
import { isTerminal } from "../../lib/runs/runs";
import { CONCERN_MS, concernsOf } from "../../lib/triggers/concerns";

/** Of more alerts than these, Home names only the triggers and the hosts. */
const ALERTS_MAX = 300;

/** All that needs attention. Until it `isComplete`, neither its count nor its absence means anything. */
export function useConcerns() {
  const states = useQuery(triggerStates).data;
  const first = useQuery(alerts({}, ALERTS_MAX));
  const hosts = useQuery(nodeStates).data;
  const now = useNow(60_000);
  const runs = useEnded(now - CONCERN_MS);
  const asking = useAsking(useQuery(running).data?.items ?? []);
  const held = useQuery(heldRuns).data?.items ?? [];
  const triggers = useQuery(objects("trigger")).data;
  const plane = useQuery(peers).data ?? [];
  const disturbances = useQuery(steadiness).data;
  const backedUp = useQuery(backups).data;
  const troubles = useQuery(deliveryTroubles).data;
  const failures = useQuery(clusterFailures).data;
  const scalings = useScalings();
  const counters = useQuery(objects("counter")).data;
  const windows = useQuery(muteWindows).data ?? [];
  const labelled = useQuery(objects("node")).data ?? [];
  const failing = hosts?.filter((host) => host.state === "failing").length ?? 0;
  const failed = useQuery({ ...checks({ failing: "true" }), enabled: failing > 0 }).data;
  const unseen = useUnseenTriggers();
  const defaults = useQuery(settings);
  const units = unitsOf(counters ?? []);
  const concerns = concernsOf({
    states: states ?? [],
    triggers: triggers ?? [],
    alerts: first.data,
    hosts: hosts ?? [],
    checks: (failing > 0 && failed) || [],
    windows,
    nodes: labelled,
    runs: runs ?? [],
    asking,
    held,
    peers: plane,
    steadiness: disturbances,
    backups: backedUp,
    troubles,
    failures,
    scalings,
    units,
    now,
  });
  const isComplete = Boolean(
    states &&
      hosts &&
      runs &&
      triggers &&
      counters &&
      (failing === 0 || failed) &&
      !defaults.isPending &&
      !first.isPending,
  );
  const watching = { triggers: unseen ? undefined : triggers, usual: defaults.data?.notify };
  const gap = hosts && counters && gapOf({ nodes: labelled, stands: hosts, counters, ...watching });
  return { concerns, isComplete, gap, failing, unseen };
}

/** Runs that failed since a time, and those that succeeded after the first of them; `undefined` until both are read. */
function useEnded(from: number) {
  const failed = useQuery(runsSince({ state: "failed" }, from)).data;
  const first = failed?.at(-1);
  const good = useQuery({
    ...runsSince({ state: "succeeded" }, first ? Date.parse(first.created) : 0),
    enabled: first !== undefined,
  });
  if (!failed || (first && !good.data)) {
    return undefined;
  }
  return [...failed, ...(good.data ?? [])].filter((run) => !isTerminal(run)).sort((a, b) => b.id - a.id);
}

function useScalings() {
  const policies = useQuery(objects("scaling-policy")).data ?? [];
  return useQueries({ queries: policies.map(({ cluster }) => scaling(cluster)) }).flatMap(({ data }) => data ?? []);
}
