import { useQuery } from "@tanstack/react-query";
import { useEffect, useMemo, useRef } from "react";
import type { Schemas } from "../../api/client";
import { firings as firingsOf, objects, overCluster, samples, triggerState } from "../../api/queries";
import { Graph } from "../../components/graph/Graph";
import { NO_SAMPLES, WhyNot } from "../../components/graph/WhyNot";
import { Trouble, Wait } from "../../components/parts";
import { type Range, resolve } from "../../lib/graphs/range";
import { align, linesOf } from "../../lib/graphs/series";
import { parseSpan } from "../../lib/time";
import { acrossOf, bandsOf, countersOf, type Trigger, testedBands, thresholdsOf } from "../../lib/triggers/triggers";

/** What a trigger's graph shows at first. */
export const START: Range = { from: "-15m", to: "now" };

interface Props {
  trigger: Trigger;
  range: Range;
  /** How often it is read again, in ms. */
  refresh?: number | false;
  /** The firings that a test has found. Without them the graph shows those that happened. */
  firings?: Schemas["TestFiring"][];
  onZoom?: (from: number, to: number) => void;
  onReset?: () => void;
}

/** What a trigger watches, with its firings: a graph for each of its counters. */
export function TriggerGraph(props: Props) {
  const counters = countersOf(props.trigger);
  const across = acrossOf(props.trigger);
  return (
    <div className="stack">
      {counters.map((counter) => (
        <div key={counter}>
          {(counters.length > 1 || across) && (
            <p className="quiet small">{across ? `${across} of ${counter}` : counter}</p>
          )}
          <CounterGraph {...props} name={counter} />
        </div>
      ))}
    </div>
  );
}

function CounterGraph({ name, trigger, range, refresh = false, firings, ...moves }: Props & { name: string }) {
  const counters = useQuery(objects("counter"));
  const counter = counters.data?.find((one) => one.name === name);
  const past = useQuery(firingsOf(trigger.name, resolve(range, Date.now()).from)).data ?? [];
  const state = useQuery(triggerState(trigger.name)).data;
  const { query, labels, aligned } = useLines(trigger, counter, { name, range, refresh });
  useReadAgain(state?.state, () => range.to === "now" && void query.refetch());
  if (query.isError && !query.data) {
    return <Trouble error={query.error} again={() => void query.refetch()} />;
  }
  if (!query.data && (counter || counters.isPending)) {
    return <Wait lines={1} chart />;
  }
  const now = Date.now();
  const { from, to } = query.data ?? resolve(range, now);
  const unit = counter?.unit ?? "";
  return (
    <>
      <Graph
        title={name}
        data={aligned}
        labels={labels}
        unit={unit}
        from={from}
        to={to}
        height={220}
        group={firings ? "test" : "trigger"}
        thresholds={thresholdsOf(trigger, name, unit)}
        bands={firings ? testedBands(trigger, firings, to) : bandsOf(trigger, past, state, now)}
        {...moves}
        {...(labels.length === 0 ? { nothing: NO_SAMPLES } : {})}
      />
      {labels.length === 0 && counter && (
        <WhyNot counter={counter} context={{ cluster: trigger.cluster, node: null }} />
      )}
    </>
  );
}

/** The samples that a trigger compares, as lines of a graph. */
function useLines(
  trigger: Trigger,
  counter: Schemas["Counter"] | undefined,
  { name, range, refresh }: { name: string; range: Range; refresh: number | false },
) {
  const { cluster } = trigger;
  const interval = parseSpan(counter?.interval ?? "10s") ?? 10_000;
  const across = acrossOf(trigger);
  // If one point stands for many samples, it shows the one that was nearest to firing.
  const isBelow = trigger.when.every((one) => one.counter !== name || one.op.startsWith("<"));
  const how = across ? overCluster(across, interval) : { interval, agg: isBelow ? "min" : "max" };
  const query = useQuery({
    ...samples({ counter: name, cluster, range, ...how }, refresh),
    enabled: counter !== undefined,
  });
  const { data } = query;
  const shown = useMemo(() => {
    const lines = linesOf(data?.series ?? [], cluster).map((line) =>
      across ? { ...line, label: `${across} of ${cluster}` } : line,
    );
    const { step = null, rolledUp = [] } = data ?? {};
    return { labels: lines.map((line) => line.label), aligned: align(lines, { interval, step, rolledUp }) };
  }, [data, interval, across, cluster]);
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
