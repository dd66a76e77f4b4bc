import { useQueries, useQuery } from "@tanstack/react-query";
import { incidents } from "../../api/incidents";
import { muteWindows } from "../../api/mutes";
import { failedRuns, heldRuns, nodeStates, objects, peers, running, triggerStates } from "../../api/queries";
import { scaling } from "../../api/scaling";
import { steadiness } from "../../api/steadiness";
import { troubles } from "../../api/troubles";
import { useNow } from "../../app/prefs";
import { useUnseenTriggers } from "../../components/hooks/useUnseenTriggers";
import { useAsking } from "../../components/runs/useAsking";
import { unitsOf } from "../../lib/fleet/fleet";
import { listText } from "../../lib/graphs/value";
import { concernsOf } from "../../lib/home/concerns";
import { type Gap, gapsOf, isGap } from "../../lib/home/gaps";
import { isOpen } from "../../lib/incidents/incidents";
import { isAdvice } from "../../lib/incidents/troubles";

/** The open incidents and those of the last day. Of more than these, Fleet lists only the worst. */
export const RECENT_INCIDENTS = incidents({ from: "-24h" }, 300);

/** All that needs attention. Until it `isComplete`, neither its count nor its absence means anything. */
export function useConcerns() {
  const now = useNow(60_000);
  const read = {
    triggers: useQuery(objects("trigger")),
    "trigger states": useQuery(triggerStates),
    incidents: useQuery(RECENT_INCIDENTS),
    problems: useQuery(troubles),
    mutes: useQuery(muteWindows),
    hosts: useQuery(objects("node")),
    "host states": useQuery(nodeStates),
    counters: useQuery(objects("counter")),
    "failed runs": useQuery(failedRuns),
    "open runs": useQuery(running),
    "waiting runs": useQuery(heldRuns),
    "scaling policies": useQuery(objects("scaling-policy")),
    peers: useQuery(peers),
    elections: useQuery(steadiness),
  };
  const policies = read["scaling policies"].data;
  // The values that the rules measure change without an event.
  const scalings = useQueries({
    queries: (policies ?? []).map(({ cluster }) => ({ ...scaling(cluster), refetchInterval: 30_000 })),
  });
  const hosts = read["host states"].data;
  const failing = hosts?.filter((host) => host.state === "failing").length ?? 0;
  const recent = read.incidents.data?.items ?? [];
  const wrong = read.problems.data ?? [];
  const asking = useAsking(read["open runs"].data?.items ?? []);
  const unseen = useUnseenTriggers();
  const nodes = read.hosts.data ?? [];
  const counters = read.counters.data;
  const concerns = concernsOf({
    states: read["trigger states"].data ?? [],
    triggers: read.triggers.data ?? [],
    incidents: recent.filter(isOpen),
    isCut: Boolean(read.incidents.data?.next) && recent.every(isOpen),
    troubles: wrong,
    windows: read.mutes.data ?? [],
    nodes,
    runs: read["failed runs"].data ?? [],
    asking,
    held: read["waiting runs"].data?.items ?? [],
    peers: read.peers.data ?? [],
    steadiness: read.elections.data,
    scalings: scalings.flatMap(({ data }) => data ?? []),
    units: unitsOf(counters ?? []),
    now,
  });
  const sources = [...Object.entries(read), ...scalings.map((query) => ["scaling", query] as const)];
  const unread = [...new Set(sources.filter(([, { isError }]) => isError).map(([name]) => name))];
  const advice = wrong.filter(isAdvice);
  const triggers = unseen ? undefined : read.triggers.data;
  const gaps: Gap[] = [
    ...(unread.length > 0 ? [{ text: `This page is incomplete: it cannot read the ${listText(unread)}.` }] : []),
    ...(hosts && counters ? gapsOf({ nodes, stands: hosts, counters, triggers, advice }) : []),
  ];
  return {
    concerns,
    isComplete: sources.every(([, { isPending }]) => !isPending),
    gaps,
    advice: advice.filter((one) => !isGap(one)),
    failing,
    unseen,
  };
}
