import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { SERIES_MAX } from "../../api/promql";
import { type Range, resolve } from "../../lib/graphs/range";
import { countText } from "../../lib/graphs/value";
import { type CounterPlace, counterQuery } from "../../lib/promql/ofCounter";
import { parseSpan, spanText } from "../../lib/time";
import { InSight } from "../InSight";
import { NotLoaded } from "../parts";
import { Graph } from "./Graph";
import { GraphMenu } from "./GraphMenu";
import { QueryGraph } from "./QueryGraph";
import { isTooMuch, useGraph } from "./useGraph";
import { useHiddenInAddress } from "./useHiddenInAddress";
import { useTriggersOn } from "./useTriggersOn";
import { type Context, movesOf } from "./view";
import { WhyNot } from "./WhyNot";

interface Props {
  counter: Schemas["Counter"];
  context: Context;
  /** Whether it is the only graph of its page. */
  big?: boolean;
}

/** The graph of a counter, with its triggers and runs. It is read when it comes into sight. */
export function GraphCard(props: Props) {
  return <InSight height={props.big ? 420 : 285}>{(seen) => <Card {...props} seen={seen} />}</InSight>;
}

function Card({ counter, context, big = false, seen }: Props & { seen: boolean }) {
  const { query, data, shown, unit } = useGraph(counter, context, seen);
  const { from, to } = data ?? resolve(context.range, Date.now());
  const { isWatched, thresholds, bands } = useTriggersOn(counter, context, from, seen);
  const hiding = useHiddenInAddress(shown.labels);
  const isEmpty = shown.labels.length === 0;
  const details = [
    shown.lines.length > 1 && `${countText(shown.lines.length)} series`,
    data?.step && `${context.agg} over ${spanText(data.step)}`,
  ];
  return (
    <div className="card graph">
      <header>
        <h2 className="cut">{big ? counter.name : <CounterLink counter={counter} context={context} />}</h2>
        <span className="quiet small cut">{unit || counter.description}</span>
        <span className="quiet small push num">{details.filter(Boolean).join(" · ")}</span>
        <GraphMenu {...actionsOf(counter, context, unit)} />
      </header>
      {isTooMuch(query.error) ? (
        <Spread counter={counter} context={context} unit={unit} />
      ) : !seen ? null : !data ? (
        <NotLoaded query={query} lines={1} chart />
      ) : (
        <Graph
          title={counter.name}
          data={shown.aligned}
          labels={shown.labels}
          strokes={shown.strokes}
          unit={unit}
          from={from}
          to={to}
          {...(big ? { height: 340, legend: "tall", ...hiding } : {})}
          group="monitor"
          // Triggers compare the values themselves.
          thresholds={context.agg === "rate" ? [] : thresholds}
          bands={bands}
          // The page of a host has its marks above its first graph.
          marks={big || (isWatched && !context.node) ? context.marks : []}
          {...movesOf(context)}
        />
      )}
      {shown.lines.length > SERIES_MAX && (
        <p className="plot-note">Only the {SERIES_MAX} series with the highest peaks are drawn.</p>
      )}
      {data && isEmpty && !big && <WhyNot counter={counter} context={context} />}
    </div>
  );
}

/** What the menu and the buttons of a counter's graph act on. */
export function actionsOf(counter: Schemas["Counter"], context: CounterPlace & { range: Range }, unit: string) {
  const { cluster, node, range, agg } = context;
  const queries = [{ expr: counterQuery(counter, context) }];
  // A trigger on the counter itself would compare totals instead of their rate, and watch all hosts of the cluster.
  return {
    title: `${counter.name} on ${node ?? cluster}`,
    queries,
    unit,
    range,
    cluster,
    interval: parseSpan(counter.interval ?? "") ?? undefined,
    counter: agg === "rate" || node || context.jvm ? undefined : counter.name,
  };
}

/** Takes the place of a graph whose series are too many for one answer of the API. */
function Spread({ counter, context, unit }: Props & { unit: string }) {
  const queries = ["max", "avg", "min"].map((how) => ({
    expr: `${how}(${counterQuery(counter, context)})`,
    legend: how,
  }));
  return (
    <>
      <QueryGraph title={counter.name} queries={queries} unit={unit} group="monitor" {...movesOf(context)} />
      <p className="plot-note">
        There are too many series to draw each. These are their highest, average and lowest values.
      </p>
    </>
  );
}

function CounterLink({ counter: { name, description }, context }: Props) {
  return (
    <Link to={context.toCounter(name)} title={description}>
      {name}
    </Link>
  );
}
