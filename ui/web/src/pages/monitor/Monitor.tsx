import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { objects } from "../../api/queries";
import { actionsOf, GraphCard } from "../../components/graph/GraphCard";
import { GraphButtons } from "../../components/graph/GraphMenu";
import { QueryPlot, useQueryLines } from "../../components/graph/QueryGraph";
import { RangeBar } from "../../components/graph/RangeBar";
import { useGraph } from "../../components/graph/useGraph";
import { useHiddenInAddress } from "../../components/graph/useHiddenInAddress";
import { movesOf, useGraphContext, useView } from "../../components/graph/view";
import { HostCauses } from "../../components/hosts/HostCauses";
import { Icon } from "../../components/Icon";
import { Empty, Head, NotLoaded } from "../../components/parts";
import { Choice } from "../../components/promql/Choice";
import { isReadOn, unitsOf } from "../../lib/fleet/fleet";
import type { Stack } from "../../lib/graphs/stack";
import { UNITS } from "../../lib/graphs/value";
import { graphsPath } from "../../lib/navigation/paths";
import type { Query } from "../../lib/promql/address";
import { likelyTitle, likelyUnit } from "../../lib/promql/builder";
import { exploredIn } from "../../lib/promql/explored";
import { resolutionOf } from "../../lib/promql/lines";
import { counterQuery, type Fleet, type Focus } from "../../lib/promql/ofCounter";
import { parseSpan, spanText } from "../../lib/time";
import { Examples } from "./Examples";
import { QueryRows } from "./QueryRows";
import { CounterSummary, PointsSummary } from "./Summary";
import { LastReadings, Tables } from "./Tables";

const COMPARED = {
  "": "No comparison",
  "1h": "Beside an hour ago",
  "1d": "Beside a day ago",
  "7d": "Beside a week ago",
};
const STACKS = { "": "Lines", normal: "Stacked", percent: "Stacked to 100 %" };
const NO_UNIT = "none";
const UNIT_TEXTS = {
  [NO_UNIT]: "No unit",
  ...Object.fromEntries(UNITS.map((one) => [one, one])),
  ratio: "0 to 1 as %",
};

/** Explore: queries above their graph and its numbers. */
export function Monitor() {
  const view = useView();
  const lists = {
    counters: useQuery(objects("counter")),
    clusters: useQuery(objects("cluster")),
    nodes: useQuery(objects("node")),
  };
  const counters = lists.counters.data;
  const clusters = lists.clusters.data;
  const nodes = lists.nodes.data;
  const fleet = counters && clusters && nodes && { counters, clusters, nodes };
  const failed = Object.values(lists).find((one) => one.error);
  return (
    <>
      <Head title="Explore" actions={<RangeBar range={view.range} refresh={view.refresh} change={view.change} />} />
      {fleet ? <Explored fleet={fleet} view={view} /> : <NotLoaded query={failed} lines={1} chart />}
    </>
  );
}

type View = ReturnType<typeof useView>;

function Explored({ fleet, view }: { fleet: Fleet; view: View }) {
  const { params, range } = view;
  const { queries, focus, place } = exploredIn(params, fleet);
  const exprs = queries.map((one) => one.expr).filter((expr) => expr.trim());
  const likely = likelyUnit(exprs, unitsOf(fleet.counters));
  const unit = params.get("unit") === NO_UNIT ? "" : params.get("unit") || likely;
  const stack = (["normal", "percent"] as const).find((one) => one === params.get("stack"));
  const ago = parseSpan(params.get("compare") ?? "") ?? 0;
  const drawn = focus ? [{ expr: counterQuery(focus.counter, focus) }] : queries;
  const graph = { title: likelyTitle(exprs), queries: drawn, unit, stack };
  const needsPromql = ago > 0 || stack !== undefined || unit !== likely;
  /** Chooses a parameter of the address. `other` is the text for a value that the list lacks. */
  const setting = (name: string, label: string, texts: Record<string, string>, other: string) => {
    const value = params.get(name) ?? "";
    const all = Object.hasOwn(texts, value) ? texts : { ...texts, [value]: other };
    const choose = (next: string) => view.change({ [name]: next });
    return <Choice w={156} aria-label={label} texts={all} value={value} onChange={choose} />;
  };
  return (
    <div className="stack">
      <QueryRows queries={queries} range={range}>
        {exprs.length > 0 && (
          <>
            {setting("compare", "Compare", COMPARED, ago ? `Beside ${spanText(ago)} ago` : COMPARED[""])}
            {setting("stack", "Stacking", STACKS, STACKS[""])}
            {setting("unit", "Unit", { "": "Automatic unit", ...UNIT_TEXTS }, unit)}
            <div className="row push">
              <GraphButtons
                {...graph}
                range={range}
                {...(focus && actionsOf(focus.counter, { ...focus, range }, unit))}
              />
            </div>
          </>
        )}
      </QueryRows>
      {exprs.length === 0 ? (
        <>
          <Examples range={range} />
          <Unplotted name={params.get("counter")} counters={fleet.counters} {...place} />
        </>
      ) : focus && !needsPromql ? (
        <OfCounter focus={focus} queries={drawn} view={view} />
      ) : (
        <OfQueries {...graph} ago={ago} focus={focus} view={view} />
      )}
    </div>
  );
}

/** What stands for a counter that the address names, if it has no graph of its own. */
function Unplotted({
  name,
  counters,
  cluster,
  node,
}: { name: string | null } & Pick<Fleet, "counters"> & Pick<Focus, "cluster" | "node">) {
  const counter = counters.find((one) => one.name === name && isReadOn(one, cluster));
  if (!counter) {
    return name && <Empty title={`There is no counter ${name} on ${cluster}.`} />;
  }
  return (
    <>
      <Empty title={`There are many metrics in ${name}.`}>Choose one above to draw it.</Empty>
      {!["remote-write", "peers", "record"].includes(counter.type) && (
        <LastReadings counter={counter} cluster={cluster} node={node} />
      )}
    </>
  );
}

/** One counter by itself. Its stored samples are more exact than the steps of PromQL, and its triggers can be drawn. */
function OfCounter({ focus, queries, view }: { focus: Focus; queries: Query[]; view: View }) {
  const { counter, agg, ...place } = focus;
  const context = { ...useGraphContext(view, place), agg };
  const graph = useGraph(counter, context, true);
  const all = graphsPath(place, view.range);
  const name = `${counter.name}${agg === "rate" ? "-per-second" : ""}`;
  return (
    <>
      <div className="row">
        <Button component={Link} to={all} leftSection={<Icon name="left" size={14} />}>
          All graphs of {place.node ?? place.cluster}
        </Button>
      </div>
      <HostCauses {...place} />
      <GraphCard counter={counter} context={context} big />
      <Tables
        {...movesOf(view)}
        {...graph.shown}
        name={name}
        queries={queries}
        unit={graph.unit}
        focus={focus}
        step={graph.data?.step}
        isRolledUp={Boolean(graph.data?.rolledUp.length)}
      >
        <CounterSummary counter={counter} context={context} graph={graph} />
      </Tables>
    </>
  );
}

interface Drawing {
  title: string;
  queries: Query[];
  unit: string;
  stack: Stack | undefined;
  ago: number;
}

function OfQueries({ queries, ago, focus, view, ...look }: Drawing & { focus: Focus | null; view: View }) {
  const moves = movesOf(view);
  const read = useQueryLines({ ...moves, queries, ago });
  const { labels, data: aligned } = read.lines;
  const hiding = useHiddenInAddress(labels);
  const outcomes = [...(read.query.data?.present ?? []), ...(read.query.data?.past ?? [])];
  return (
    <>
      <div className="card graph">
        <QueryPlot
          {...moves}
          {...hiding}
          {...look}
          read={read}
          height={340}
          legend="tall"
          nothing="No series match in this range."
        />
      </div>
      <Tables
        {...moves}
        name="query"
        queries={queries}
        unit={look.unit}
        focus={focus}
        labels={labels}
        aligned={aligned}
        step={read.query.data?.step}
        isCut={outcomes.some((one) => one.isCut)}
      >
        <PointsSummary lines={read.lines} resolution={resolutionOf(outcomes)} unit={look.unit} range={view.range} />
      </Tables>
    </>
  );
}
