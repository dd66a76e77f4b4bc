import { useQuery } from "@tanstack/react-query";
import { useEffect, useMemo, useRef } from "react";
import type { Schemas } from "../../api/client";
import { firings as firingsOf, objects, overCluster, runsSince, samples, triggerState } from "../../api/queries";
import { Graph } from "../../components/graph/Graph";
import { GraphMenu } from "../../components/graph/GraphMenu";
import { NO_SAMPLES, WhyNot } from "../../components/graph/WhyNot";
import { Trouble, Wait } from "../../components/parts";
import { strokesOf } from "../../lib/graphs/colours";
import { emphasised } from "../../lib/graphs/emphasis";
import { marksOf } from "../../lib/graphs/marks";
import { type Range, resolve } from "../../lib/graphs/range";
import { align, highest, linesOf } from "../../lib/graphs/series";
import type { Incident } from "../../lib/incidents/incidents";
import { bandsOfIncident, marksOfIncident } from "../../lib/incidents/timeline";
import { parseSpan } from "../../lib/time";
import { clustersOf, onlyCluster } from "../../lib/triggers/clusters";
import { measureOf } from "../../lib/triggers/form/examples";
import { partsOf, withinClusters } from "../../lib/triggers/form/expression";
import { acrossOf, bandsOf, countersOf, type Trigger, testedBands, thresholdsOf } from "../../lib/triggers/triggers";
import { CounterMenu } from "./CounterMenu";
import { ExpressionGraph } from "./ExpressionGraph";

/** What a trigger's graph shows at first. */
export const START: Range = { from: "-15m", to: "now" };

const LINES_MAX = 200;

interface Props {
  trigger: Trigger;
  range: Range;
  /** How often it is read again, in ms. */
  refresh?: number | false;
  /** The firings that a test has found. Without them the graph shows those that happened. */
  firings?: Schemas["TestFiring"][];
  /** The graph shows only the firing and the runs of this incident. Its host is bold, and the others are grey. */
  incident?: Incident | undefined;
  height?: number;
  onZoom?: (from: number, to: number) => void;
  onReset?: () => void;
}

/** What a trigger watches, with its firings: the graph of its expression, or one for each of its counters. */
export function TriggerGraph(props: Props) {
  if (props.trigger.expr) {
    return <MeasuredGraph {...props} expr={props.trigger.expr} />;
  }
  const counters = countersOf(props.trigger);
  const across = acrossOf(props.trigger);
  return (
    <div className="stack">
      {counters.map((counter) => (
        <div key={counter}>
          <div className="row">
            <p className="quiet small">{across ? `${across} of ${counter}` : counter}</p>
            <span className="push">
              <CounterMenu trigger={props.trigger} name={counter} range={props.range} />
            </span>
          </div>
          <CounterGraph {...props} name={counter} />
        </div>
      ))}
    </div>
  );
}

/** When a trigger fired and which runs it started, or the firings that a test has found. */
function usePast({ trigger, range, firings, incident }: Props) {
  // A trigger that is tested may not be saved yet.
  const enabled = !firings && !incident;
  const now = Date.now();
  const { from, to } = resolve(range, now);
  const past = useQuery({ ...firingsOf(trigger.name, from), enabled }).data ?? [];
  const state = useQuery({ ...triggerState(trigger.name), enabled }).data;
  const started = useQuery({ ...runsSince({ trigger: trigger.name }, from), enabled }).data ?? [];
  if (incident) {
    return { state: incident, marks: marksOfIncident(incident), bands: bandsOfIncident(incident, now) };
  }
  return {
    state,
    marks: firings ? [] : marksOf(started, null, undefined),
    bands: firings ? testedBands(trigger, firings, to) : bandsOf(trigger, past, state, now),
  };
}

function MeasuredGraph(props: Props & { expr: string }) {
  const { expr, trigger, range, refresh = false, firings: _, ...rest } = props;
  const { marks, bands } = usePast(props);
  const parts = partsOf(expr);
  const clusters = clustersOf(trigger);
  const { title = parts.measured, unit = "" } = measureOf(parts.measured) ?? {};
  const queries = [{ expr: withinClusters(parts.measured, clusters) }];
  return (
    <>
      <div className="row" style={{ flexWrap: "nowrap" }}>
        <p className="quiet small cut">{title}</p>
        <span className="push">
          <GraphMenu title={trigger.name} cluster={onlyCluster(trigger)} {...{ queries, unit, range }} />
        </span>
      </div>
      <ExpressionGraph {...{ parts, clusters, unit, range, refresh, marks, bands }} {...rest} />
    </>
  );
}

/** The graph of one counter of a trigger. */
export function CounterGraph(props: Props & { name: string }) {
  const { name, trigger, range, refresh = false, firings, incident, height = 220, ...moves } = props;
  const counters = useQuery(objects("counter"));
  const counter = counters.data?.find((one) => one.name === name);
  const { state, marks, bands } = usePast(props);
  const node = incident?.node;
  const { query, labels, data, strokes, count } = useLines(trigger, counter, { name, range, refresh, node });
  useReadAgain(state?.state, () => range.to === "now" && void query.refetch());
  if (query.isError && !query.data) {
    return <Trouble error={query.error} again={() => void query.refetch()} />;
  }
  if (!query.data && (counter || counters.isPending)) {
    return <Wait lines={1} chart />;
  }
  const { from, to } = query.data ?? resolve(range, Date.now());
  const unit = counter?.unit ?? "";
  return (
    <>
      <Graph
        title={name}
        data={data}
        labels={labels}
        strokes={strokes}
        unit={unit}
        from={from}
        to={to}
        height={height}
        group={firings ? "test" : "trigger"}
        thresholds={thresholdsOf(trigger, name, unit)}
        showsThresholds
        fires={trigger.when?.find((one) => one.counter === name)?.op}
        marks={marks}
        bands={bands}
        {...moves}
        {...(labels.length === 0 ? { nothing: NO_SAMPLES } : {})}
      />
      {count > LINES_MAX && (
        <p className="quiet small">
          The {LINES_MAX} of {count} series that came nearest to firing.
        </p>
      )}
      {labels.length === 0 && counter && (
        <WhyNot counter={counter} context={{ cluster: trigger.cluster ?? "", node: null }} />
      )}
    </>
  );
}

/** The samples that a trigger compares, as lines of a graph. */
function useLines(
  trigger: Trigger,
  counter: Schemas["Counter"] | undefined,
  {
    name,
    range,
    refresh,
    node,
  }: { name: string; range: Range; refresh: number | false; node?: string | null | undefined },
) {
  const { cluster = "", when = [] } = trigger;
  const interval = parseSpan(counter?.interval ?? "10s") ?? 10_000;
  const across = acrossOf(trigger);
  const conditions = when.filter((one) => one.counter === name);
  const instance = conditions.length === 1 && !across ? conditions[0]?.instance : null;
  // If one point stands for many samples, it shows the one that was nearest to firing.
  const isBelow = conditions.length > 0 && conditions.every((one) => one.op.startsWith("<"));
  const how = across ? overCluster(across, interval) : { interval, agg: isBelow ? "min" : "max" };
  const query = useQuery({
    ...samples({ counter: name, cluster, range, ...how }, refresh),
    enabled: counter !== undefined,
  });
  const { data } = query;
  const shown = useMemo(() => {
    const watched = data?.series.filter((one) => !instance || one.instance === instance);
    const all = linesOf(watched ?? [], cluster);
    const nearest = highest(all, LINES_MAX, isBelow ? -1 : 1);
    const leftOut = all.filter((line) => line.host === node && node && !nearest.includes(line));
    const lines = [...nearest, ...leftOut].map((line) =>
      across ? { ...line, label: `${across} of ${cluster}` } : line,
    );
    const { step = null, rolledUp = [] } = data ?? {};
    const drawn = {
      strokes: strokesOf(lines),
      labels: lines.map((line) => line.label),
      data: align(lines, { interval, step, rolledUp }),
    };
    const isOwn = node ? lines.map(({ host }) => host === node) : [];
    return { count: all.length, ...emphasised(drawn, isOwn) };
  }, [data, interval, across, cluster, instance, isBelow, node]);
  return { query, ...shown };
}

/** Reads again as soon as the trigger's state changes, so that the samples which changed it are seen at once. */
function useReadAgain(state: string | undefined, read: () => unknown): void {
  const known = useRef(state);
  // biome-ignore lint/correctness/useExhaustiveDependencies: only a new state counts
  useEffect(() => {
    // The first state that is read is not a change.
    if (known.current !== undefined) {
      read();
    }
    known.current = state;
  }, [state]);
}
