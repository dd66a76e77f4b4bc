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
import { listText } from "../../lib/graphs/value";
import { type Gap, gapsOf } from "../../lib/home/gaps";
import { isTerminal } from "../../lib/runs/runs";
import { CONCERN_MS, concernsOf } from "../../lib/triggers/concerns";

/** Of more alerts than these, Home names only the triggers and the hosts. */
const ALERTS_MAX = 300;

/** All that needs attention. Until it `isComplete`, neither its count nor its absence means anything. */
export function useConcerns() {
  const now = useNow(60_000);
  const ended = useEnded(now - CONCERN_MS);
  const read = {
    triggers: useQuery(objects("trigger")),
    "trigger states": useQuery(triggerStates),
    alerts: useQuery(alerts({}, ALERTS_MAX)),
    mutes: useQuery(muteWindows),
    hosts: useQuery(objects("node")),
    "host states": useQuery(nodeStates),
    counters: useQuery(objects("counter")),
    "failing counters": useQuery(clusterFailures),
    "open runs": useQuery(running),
    "waiting runs": useQuery(heldRuns),
    schedules: useQuery(objects("schedule")),
    "scaling policies": useQuery(objects("scaling-policy")),
    peers: useQuery(peers),
    elections: useQuery(steadiness),
    backups: useQuery(backups),
    deliveries: useQuery(deliveryTroubles),
    settings: useQuery(settings),
  };
  const policies = read["scaling policies"].data;
  // The values that the rules measure change without an event.
  const scalings = useQueries({
    queries: (policies ?? []).map(({ cluster }) => ({ ...scaling(cluster), refetchInterval: 30_000 })),
  });
  const hosts = read["host states"].data;
  const failing = hosts?.filter((host) => host.state === "failing").length ?? 0;
  const readings = useQuery({ ...checks({ failing: "true" }), enabled: failing > 0 });
  const asking = useAsking(read["open runs"].data?.items ?? []);
  const unseen = useUnseenTriggers();
  const nodes = read.hosts.data ?? [];
  const counters = read.counters.data;
  const concerns = concernsOf({
    states: read["trigger states"].data ?? [],
    triggers: read.triggers.data ?? [],
    alerts: read.alerts.data,
    hosts: hosts ?? [],
    checks: (failing > 0 && readings.data) || [],
    windows: read.mutes.data ?? [],
    nodes,
    runs: ended.runs,
    asking,
    held: read["waiting runs"].data?.items ?? [],
    peers: read.peers.data ?? [],
    steadiness: read.elections.data,
    backups: read.backups.data,
    troubles: read.deliveries.data,
    failures: read["failing counters"].data,
    scalings: scalings.flatMap(({ data }) => data ?? []),
    units: unitsOf(counters ?? []),
    now,
  });
  const sources = [
    ...Object.entries(read),
    ...ended.queries.map((query) => ["ended runs", query] as const),
    ...scalings.map((query) => ["scaling", query] as const),
    ...(failing > 0 ? [["last readings", readings] as const] : []),
  ];
  const unread = [...new Set(sources.filter(([, { isError }]) => isError).map(([name]) => name))];
  const fleet = {
    nodes,
    triggers: unseen ? undefined : read.triggers.data,
    schedules: read.schedules.data,
    policies,
    usual: read.settings.data?.notify,
  };
  const gaps: Gap[] = [
    ...(unread.length > 0 ? [{ text: `This page is incomplete: it cannot read the ${listText(unread)}.` }] : []),
    ...(hosts && counters ? gapsOf({ ...fleet, stands: hosts, counters }) : []),
  ];
  return { concerns, isComplete: sources.every(([, { isPending }]) => !isPending), gaps, failing, unseen };
}

/** Runs that failed since a time, and those that succeeded after the first of them. There are none until both are read. */
function useEnded(from: number) {
  const failed = useQuery(runsSince({ state: "failed" }, from));
  const first = failed.data?.at(-1);
  const good = useQuery({
    ...runsSince({ state: "succeeded" }, first ? Date.parse(first.created) : 0),
    enabled: first !== undefined,
  });
  const all = first && good.data ? [...(failed.data ?? []), ...good.data] : [];
  const runs = all.filter((run) => !isTerminal(run)).sort((a, b) => b.id - a.id);
  return { runs, queries: first ? [failed, good] : [failed] };
}
