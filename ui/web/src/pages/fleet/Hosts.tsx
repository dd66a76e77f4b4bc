import { lazy, Suspense, useMemo } from "react";
import type { Schemas } from "../../api/client";
import { useMay } from "../../api/rights";
import { Filter } from "../../components/Filter";
import { useFilter } from "../../components/hooks/useQueryString";
import { useHosts } from "../../components/hosts/useHosts";
import { Pick } from "../../components/Pick";
import { isLike, STATES, worstFirst } from "../../lib/fleet/nodes";
import { plural } from "../../lib/graphs/value";
import { needToChange } from "../../lib/plane/rights";
import { selectorIn } from "../../lib/triggers/mute";
import { HostTable } from "./HostTable";

// Its form is large, and this page is part of the first load.
const Mute = lazy(async () => ({ default: (await import("../../components/mutes/Mute")).Mute }));

/** The filters, and the hosts that fit them, the most urgent first. */
export function Hosts({ clusters, nodes }: { clusters: Schemas["Cluster"][]; nodes: Schemas["Node"][] }) {
  const { filter, set } = useFilter(["filter", "cluster", "state"], true);
  const { filter: typed = "", cluster, state } = filter;
  // A window knows only labels, so with a further filter it would mute hosts that are not listed.
  const selector = cluster || state ? null : selectorIn(typed, nodes);
  const mayMute = useMay(...needToChange("maintenance-window", { name: "", node_labels: selector }));
  const hosts = useHosts(nodes);
  const all = useMemo(() => worstFirst(hosts), [hosts]);
  const shown = all.filter(
    (host) =>
      isLike(host, typed) &&
      (!cluster || host.node.cluster === cluster) &&
      (!state || host.health.states.includes(state)),
  );
  const withHosts = new Set(shown.map(({ node }) => node.cluster));
  const isListed = ({ name }: Schemas["Cluster"]) =>
    withHosts.has(name) || (!typed && !state && (!cluster || name === cluster));
  return (
    <>
      <div className="bar">
        <Filter hint="Name, address or label: app=shop" typed={typed} onType={(text) => set("filter", text)} />
        <Pick
          label="Cluster"
          data={clusters.map(({ name }) => name)}
          value={cluster}
          onPick={(value) => set("cluster", value)}
          width={140}
        />
        <Pick label="State" data={STATES} value={state} onPick={(value) => set("state", value)} width={140} />
        <Suspense>{selector && mayMute && <Mute scope={{ field: "node_labels", value: selector }} />}</Suspense>
        {shown.length < all.length && <span className="quiet small push">{plural(shown.length, "host")}</span>}
      </div>
      <HostTable all={all} shown={shown} clusters={clusters.filter(isListed)} />
    </>
  );
}
