import { useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import type { Schemas } from "../../api/client";
import { objects, runsSince, samples } from "../../api/queries";
import { useFit } from "../../components/graph/BoardMarks";
import { Graph } from "../../components/graph/Graph";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { Trouble, Wait } from "../../components/parts";
import { unitsOf } from "../../lib/fleet/fleet";
import { drivingRule, type Measuring, measureText, type Scaling, thresholdOf, unitOf } from "../../lib/fleet/scaling";
import { marksOf } from "../../lib/graphs/marks";
import { absolute, pan, refreshOf, resolve } from "../../lib/graphs/range";
import { align } from "../../lib/graphs/series";
import { recordedLines } from "../../lib/graphs/sizes";

/** More points would make the steps shorter than a person can see. */
const POINTS = 360;
/** How often the control plane records the size of a cluster, in ms. */
const RECORDED_EVERY = 10_000;

/** How many hosts a cluster had and should have had, above the value that its first rule measures. */
export function SizeGraph({ scaling, policy }: { scaling: Scaling; policy: Schemas["ScalingPolicy"] }) {
  const view = useView();
  const rule = drivingRule(policy.rules);
  const units = unitsOf(useQuery(objects("counter")).data ?? []);
  const unit = rule ? unitOf(rule, units) : "";
  const { query, lines } = useHistory(scaling, rule, view);
  const { from, to } = query.data ?? resolve(view.range, Date.now());
  const [first] = lines.hosts.times;
  useFit([{ first: first && first * 1000 }], view);
  const runs = useQuery(runsSince({ cluster: scaling.cluster }, from)).data ?? [];
  const scalings = runs.filter(({ cause }) => cause.type === "scaling");
  const moves = {
    from,
    to,
    group: "scaling",
    onZoom: (begin: number, end: number) => view.zoom(absolute(begin, end)),
    onReset: view.unzoom,
    onPan: (part: number) => {
      const next = pan(view.range, part, Date.now());
      view.change({ from: next.from, to: next.to });
    },
  };
  return (
    <div className="stack">
      <RangeBar range={view.range} refresh={view.refresh} change={view.change} />
      <div className="card graph stack">
        {query.isError && !query.data ? (
          <Trouble error={query.error} again={() => void query.refetch()} />
        ) : !query.data ? (
          <Wait lines={2} chart />
        ) : (
          <>
            <div>
              <p className="quiet small">hosts</p>
              <Graph
                title="the number of hosts"
                data={lines.hosts}
                labels={["actual", "desired"]}
                unit=""
                isCount
                thresholds={limitsOf(scaling)}
                marks={marksOf(scalings)}
                {...moves}
              />
            </div>
            {rule && (
              <div>
                <p className="quiet small">{measureText(rule)}</p>
                <Graph
                  title={measureText(rule)}
                  data={lines.values}
                  labels={[measureText(rule)]}
                  unit={unit}
                  thresholds={[thresholdOf(rule, unit)]}
                  {...moves}
                />
              </div>
            )}
          </>
        )}
      </div>
    </div>
  );
}

function limitsOf({ min, max }: Scaling) {
  const limits = [
    { value: min, label: `min ${min}`, soft: true },
    { value: max, label: `max ${max}`, soft: true },
  ];
  return limits.flatMap(({ value, ...rest }) => (typeof value === "number" ? [{ value, ...rest }] : []));
}

/** How many hosts the cluster had and should have had, and what the first rule of its policy measured. */
function useHistory({ cluster }: Scaling, rule: Measuring | undefined, view: ReturnType<typeof useView>) {
  const wanted = {
    counter: null,
    cluster,
    range: view.range,
    interval: RECORDED_EVERY,
    points: POINTS,
    hasExtremes: true,
  };
  const query = useQuery(samples(wanted, refreshOf(view)));
  const { data } = query;
  const lines = useMemo(() => {
    const { series = [], step = null, rolledUp = [] } = data ?? {};
    const { hosts, values } = recordedLines(series, rule);
    const spacing = { interval: RECORDED_EVERY, step, rolledUp };
    return { hosts: align(hosts, spacing), values: align(values, spacing) };
  }, [data, rule]);
  return { query, lines };
}
