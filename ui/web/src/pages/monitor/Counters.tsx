import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { BuiltIn } from "../../components/dashboard/BuiltIn";
import { GraphCard } from "../../components/graph/GraphCard";
import { NoGraph } from "../../components/graph/NoGraph";
import { RangeBar } from "../../components/graph/RangeBar";
import { useIsMeasured } from "../../components/graph/useIsMeasured";
import { byWeight, type Context, useGraphContext, useView } from "../../components/graph/view";
import { HostCauses } from "../../components/hosts/HostCauses";
import { Empty, Head, Wait } from "../../components/parts";
import { isPlain, isReadOn } from "../../lib/fleet/fleet";
import { searchOf } from "../../lib/graphs/range";
import { counterQuery } from "../../lib/promql/ofCounter";
import { Focus, LabelledFocus } from "./Focus";
import { Modes } from "./Modes";
import { Pickers } from "./Pickers";

/** The counters of a cluster, a node or a JVM as graphs, or one of them with its numbers. */
export function Counters({ counters }: { counters: Schemas["Counter"][] }) {
  const view = useView();
  const { params, range, refresh, change } = view;
  const clusters = useQuery(objects("cluster")).data;
  const nodes = useQuery(objects("node")).data;
  const node = params.get("node");
  const jvm = params.get("jvm");
  const asked = params.get("cluster") || nodes?.find((one) => one.name === node)?.cluster;
  const cluster = asked ?? clusters?.[0]?.name ?? "";
  const context = useGraphContext(view, { cluster, node, jvm });
  if (!clusters || !nodes) {
    return (
      <>
        <Head title="Explore" />
        <Wait lines={1} chart />
      </>
    );
  }
  const here = counters.filter((one) => isReadOn(one, cluster) && (!jvm || (isPlain(one) && one.type !== "ssh")));
  const focus = params.get("counter");
  const counter = here.find((one) => one.name === focus);
  return (
    <>
      <Head
        title={counter?.name ?? node ?? (cluster || "Explore")}
        crumbs={crumbsOf(context, counter !== undefined)}
        actions={<RangeBar range={range} refresh={refresh} change={change} />}
      />
      <Modes shown="counters" first={counter && isPlain(counter) ? counterQuery(counter, context) : undefined} />
      <Pickers context={context} isFocused={counter !== undefined} />
      <HostCauses cluster={cluster} node={node} />
      {clusters.length === 0 ? (
        <NoClusters />
      ) : focus && !counter ? (
        <Empty title={`There is no counter ${focus} on ${cluster}.`}>
          <button type="button" className="linkish" onClick={() => change({ counter: null })}>
            All counters
          </button>
        </Empty>
      ) : counter && !isPlain(counter) ? (
        <LabelledFocus counter={counter} context={context} />
      ) : counter ? (
        <Focus counter={counter} context={context} />
      ) : (
        <Graphs counters={here} filter={params.get("filter") ?? ""} context={context} />
      )}
    </>
  );
}

/** The way back to the cluster, and from a counter of a node to that node. */
function crumbsOf({ cluster, node, range }: Context, isFocused: boolean) {
  const place = `/monitor?cluster=${encodeURIComponent(cluster)}&${searchOf(range)}`;
  return isFocused || node
    ? [
        { to: place, text: cluster || "Explore" },
        ...(node && isFocused ? [{ to: `${place}&node=${encodeURIComponent(node)}`, text: node }] : []),
      ]
    : cluster
      ? [{ to: "/monitor", text: "Explore" }]
      : [];
}

function NoClusters() {
  const mayConfigure = useMay("admin", "somewhere");
  return (
    <Empty title="There is nothing to see yet.">
      Samples come from counters, which are read on the hosts of clusters.{" "}
      {mayConfigure && <Link to="/hosts">Add hosts</Link>}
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
    const { cluster, node, range } = context;
    // A dashboard has no minimum or maximum to show.
    return context.agg === "avg" && named.some((one) => one.type === "linux") ? (
      <BuiltIn name={node ? "host" : "cluster"} values={node ? { node } : { cluster }} />
    ) : (
      <NoGraph counters={named} range={range} />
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
