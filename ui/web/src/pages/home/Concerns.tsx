import { Button } from "@mantine/core";
import { useQueries, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { clusterFailures } from "../../api/clusterFailures";
import { deliveryTroubles } from "../../api/deliveries";
import { checks, heldRuns, nodeStates, objects, peers, running, runsSince, triggerStates } from "../../api/queries";
import { scaling } from "../../api/scaling";
import { steadiness } from "../../api/steadiness";
import { useNow } from "../../app/prefs";
import { AcknowledgedBadge } from "../../components/AcknowledgedBadge";
import { useUnseenTriggers } from "../../components/hooks/useUnseenTriggers";
import { Muted } from "../../components/mutes/Muted";
import { Badge, When, Words } from "../../components/parts";
import { useAsking } from "../../components/runs/useAsking";
import { unitsOf } from "../../lib/fleet/fleet";
import { plural } from "../../lib/graphs/value";
import { isTerminal } from "../../lib/runs/runs";
import { CONCERN_MS, type Concern, concernsOf } from "../../lib/triggers/concerns";
import "./Concerns.css";

const SHOWN_MAX = 12;

/** All that needs attention, one row each, below a sentence that sums it up. */
export function Concerns({ clusters, nodes }: { clusters: number; nodes: number }) {
  const states = useQuery(triggerStates).data;
  const hosts = useQuery(nodeStates).data;
  const now = useNow(60_000);
  const runs = useEnded(now - CONCERN_MS);
  const asking = useAsking(useQuery(running).data?.items ?? []);
  const held = useQuery(heldRuns).data?.items ?? [];
  const triggers = useQuery(objects("trigger")).data ?? [];
  const plane = useQuery(peers).data ?? [];
  const disturbances = useQuery(steadiness).data;
  const troubles = useQuery(deliveryTroubles).data;
  const failures = useQuery(clusterFailures).data;
  const scalings = useScalings();
  const counters = useQuery(objects("counter")).data ?? [];
  const windows = useQuery(objects("maintenance-window")).data ?? [];
  const labelled = useQuery(objects("node")).data ?? [];
  const failing = hosts?.filter((host) => host.state === "failing").length ?? 0;
  const failed = useQuery({ ...checks({ failing: "true" }), enabled: failing > 0 }).data;
  const [showsAll, setShowsAll] = useState(false);
  const unseen = useUnseenTriggers();
  const units = unitsOf(counters);
  const concerns = concernsOf({
    states: states ?? [],
    triggers,
    hosts: hosts ?? [],
    checks: (failing > 0 && failed) || [],
    windows,
    nodes: labelled,
    runs: runs ?? [],
    asking,
    held,
    peers: plane,
    steadiness: disturbances,
    troubles,
    failures,
    scalings,
    units,
    now,
  });
  const muted = new Set(concerns.filter((one) => one.muted).map(({ what }) => what)).size;
  const urgent = concerns.filter((one) => !one.muted).length;
  return (
    <>
      <p className="lede">
        {urgent > 0
          ? `${plural(urgent, "thing")} ${urgent === 1 ? "needs" : "need"} attention. `
          : nodes === 0
            ? "Nothing is watched yet. "
            : states && hosts && runs && failing === 0 && !unseen && "All is quiet. "}
        <span className="quiet">
          {plural(nodes, "host")} in {plural(clusters, "cluster")}
          {failing > 0 && (
            <>
              , <Link to="/outputs?failing=true">{failing} with failing checks</Link>
            </>
          )}
          .{muted > 0 && ` ${plural(muted, "trigger")} ${muted === 1 ? "is" : "are"} muted.`}
          {unseen && ` ${unseen}`}
        </span>
      </p>
      {concerns.length > 0 && (
        <ul className="card concerns" aria-label="Needs attention">
          {concerns.slice(0, showsAll ? concerns.length : SHOWN_MAX).map((one) => (
            <Row key={one.id} concern={one} />
          ))}
          {concerns.length > SHOWN_MAX && !showsAll && (
            <li>
              <button type="button" className="linkish" onClick={() => setShowsAll(true)}>
                and {concerns.length - SHOWN_MAX} more
              </button>
            </li>
          )}
        </ul>
      )}
    </>
  );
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

function Row({ concern: { what, to, state, cause, since, act, muted, acknowledged } }: { concern: Concern }) {
  return (
    <li>
      <Badge state={state} />
      <p>
        <strong>{what}</strong>{" "}
        <span className="quiet">
          <Words text={cause} />
        </span>{" "}
        {acknowledged && <AcknowledgedBadge by={acknowledged} />} {muted && <Muted by={muted} />}
      </p>
      <span className="quiet small">{since && <When at={since} />}</span>
      <Button component={Link} to={to} aria-label={`${act}: ${what}`}>
        {act}
      </Button>
    </li>
  );
}
