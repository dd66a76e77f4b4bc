import { Button } from "@mantine/core";
import { lazy, Suspense, useMemo } from "react";
import type { Schemas } from "../../api/client";
import { useMay } from "../../api/rights";
import { Filter } from "../../components/Filter";
import { useFilter } from "../../components/hooks/useQueryString";
import { useHosts } from "../../components/hosts/useHosts";
import { Pick } from "../../components/Pick";
import { Wait } from "../../components/parts";
import { type Host, isLike, STATES, worstFirst } from "../../lib/fleet/nodes";
import { plural } from "../../lib/graphs/value";
import { needToChange } from "../../lib/plane/rights";
import { selectorIn } from "../../lib/triggers/mute";
import { HostTable } from "./HostTable";

// Its form is large, and this page is part of the first load.
const Mute = lazy(async () => ({ default: (await import("../../components/mutes/Mute")).Mute }));
const SummaryTable = lazy(async () => ({ default: (await import("./SummaryTable")).SummaryTable }));

/** The sets of columns that can take the place of the usage. */
const SETS = { availability: "Availability", disks: "Disks", system: "System", updates: "Updates" };

function setsIn(columns: string | null | undefined): string[] {
  return columns?.split(",").filter(Boolean) ?? [];
}

/** The filters, and the hosts that fit them, the most urgent first. */
export function Hosts({ clusters, nodes }: { clusters: Schemas["Cluster"][]; nodes: Schemas["Node"][] }) {
  const { filter, set, change } = useFilter(["filter", "cluster", "state", "columns"], true);
  const sets = setsIn(filter["columns"]);
  // The first column sorts the table, so the set that was chosen last comes first.
  const toggle = (name: string) => {
    // After a quick second click, `sets` is not up to date yet.
    const now = setsIn(new URLSearchParams(location.search).get("columns"));
    const next = now.includes(name) ? now.filter((one) => one !== name) : [name, ...now];
    change({ columns: next.join(), sort: null });
  };
  const { filter: typed = "", cluster, state } = filter;
  // A window knows only labels, so with a further filter it would mute hosts that are not listed.
  const selector = cluster || state ? null : selectorIn(typed, nodes);
  const mayMute = useMay(...needToChange("maintenance-window", { name: "", node_labels: selector }));
  const hosts = useHosts(nodes);
  const all = useMemo(() => worstFirst(hosts), [hosts]);
  const isShown = (host: Host) =>
    isLike(host, typed) &&
    (!cluster || host.node.cluster === cluster) &&
    (!state || host.health.states.includes(state));
  const shown = all.filter(isShown);
  const withHosts = new Set(shown.map(({ node }) => node.cluster));
  const isListed = ({ name }: Schemas["Cluster"]) =>
    withHosts.has(name) || (!typed && !state && (!cluster || name === cluster));
  const table = { all, shown, clusters: clusters.filter(isListed) };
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
        {shown.length < all.length && <span className="quiet small">{plural(shown.length, "host")}</span>}
        <div className="row tight push" role="group" aria-label="Columns">
          {Object.entries(SETS).map(([name, title]) => (
            <Button
              key={name}
              size="xs"
              variant={sets.includes(name) ? "filled" : "default"}
              aria-pressed={sets.includes(name)}
              onClick={() => toggle(name)}
            >
              {title}
            </Button>
          ))}
        </div>
      </div>
      {sets.length === 0 ? (
        <HostTable {...table} />
      ) : (
        <Suspense fallback={<Wait lines={6} />}>
          <SummaryTable {...table} sets={sets} cluster={cluster} isShown={isShown} />
        </Suspense>
      )}
    </>
  );
}
