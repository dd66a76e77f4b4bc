import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { useMay } from "../../api/rights";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { GraphCard } from "../../components/graph/GraphCard";
import { useIsMeasured } from "../../components/graph/useIsMeasured";
import { byWeight, type Context, useGraphContext, type useView } from "../../components/graph/view";
import { HostCauses } from "../../components/hosts/HostCauses";
import { Empty } from "../../components/parts";
import { isPlain, isReadOn } from "../../lib/fleet/fleet";
import type { CounterPlace, Fleet } from "../../lib/promql/ofCounter";
import { Examples } from "./Examples";
import { Pickers } from "./Pickers";
import { LastReadings } from "./Tables";

interface Props {
  fleet: Fleet;
  place: Omit<CounterPlace, "agg">;
  view: ReturnType<typeof useView>;
}

/** What Explore shows until there is a query: examples, and a graph for each counter of a cluster, a host or a JVM. */
export function Overview({ fleet, place, view }: Props) {
  const context = useGraphContext(view, place);
  const { cluster, node, jvm } = place;
  const here = fleet.counters.filter((one) => isReadOn(one, cluster) && (!jvm || (isPlain(one) && one.type !== "ssh")));
  // A plain counter would have been a query.
  const asked = view.params.get("counter");
  const labelled = here.find((one) => one.name === asked);
  if (fleet.clusters.length === 0) {
    return <NoClusters />;
  }
  return (
    <>
      <Examples range={view.range} />
      <Pickers context={context} fleet={fleet} />
      <HostCauses cluster={cluster} node={node} />
      {labelled ? (
        <>
          <ManyMetrics counters={[labelled]} />
          {!["remote-write", "peers", "record"].includes(labelled.type) && (
            <LastReadings counter={labelled} {...place} />
          )}
        </>
      ) : (
        <>
          {asked && <Empty title={`There is no counter ${asked} on ${cluster}.`} />}
          <Graphs counters={here} filter={view.params.get("filter") ?? ""} context={context} />
        </>
      )}
    </>
  );
}

function ManyMetrics({ counters }: { counters: Schemas["Counter"][] }) {
  const names = counters.map(({ name }) => name).join(", ");
  return <Empty title={`There are many metrics in ${names}.`}>Choose one above to draw it.</Empty>;
}

function NoClusters() {
  const mayConfigure = useMay("admin", "somewhere");
  return (
    <Empty title="There is nothing to see yet.">
      Samples come from counters, which are read on the hosts of clusters.{" "}
      {mayConfigure && <Link to="/">Add hosts</Link>}
    </Empty>
  );
}

function Graphs({ counters, filter, context }: { counters: Schemas["Counter"][]; filter: string; context: Context }) {
  const mayConfigure = useMay("admin", { cluster: context.cluster });
  const isMeasured = useIsMeasured(context);
  const named = counters.filter((one) =>
    filter ? one.name.toLowerCase().includes(filter.toLowerCase()) : isMeasured(one),
  );
  const shown = byWeight(named.filter(isPlain), context);
  if (named.length === 0) {
    return (
      <Empty
        title={filter ? `No counter is named like “${filter}”.` : `Nothing is measured on ${context.cluster} yet.`}
      >
        {!filter && mayConfigure && <Link to="/admin/counters/+new">Define a counter</Link>}
      </Empty>
    );
  }
  if (shown.length === 0) {
    const { cluster, node } = context;
    // A dashboard has no minimum or maximum to show.
    return context.agg === "avg" && named.some((one) => one.type === "linux") ? (
      <BuiltIn name={node ? "host" : "cluster"} values={node ? { node } : { cluster }} />
    ) : (
      <ManyMetrics counters={named} />
    );
  }
  return (
    <div className="graphs">
      {shown.map((one) => (
        <GraphCard key={one.name} counter={one} context={context} />
      ))}
    </div>
  );
}
