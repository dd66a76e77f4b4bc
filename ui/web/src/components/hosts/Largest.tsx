import { useQuery } from "@tanstack/react-query";
import { type CSSProperties, use } from "react";
import { instantQuery } from "../../api/promql";
import { objects } from "../../api/queries";
import { type Consumer, largestOf, largestQuery, type Resource } from "../../lib/dashboards/builtIn/largest";
import { isReadOn } from "../../lib/fleet/fleet";
import { absolute, refreshOf, resolve } from "../../lib/graphs/range";
import { valueText } from "../../lib/graphs/value";
import { intervalOf, rateWindow, timingOf, USUAL_INTERVAL_MS, withTimes } from "../../lib/promql/timing";
import { spanText } from "../../lib/time";
import type { View } from "../dashboard/useBoard";
import { MomentContext } from "../graph/boardContext";
import { Trouble, Wait, When } from "../parts";

interface Props {
  resource: Resource;
  node: string;
  cluster: string | undefined;
  view: View;
  fired: number | undefined;
}

/** The programs, units and containers that use the most of a resource: at the chosen time, or else at the end of the range. */
export function Largest({ resource, node, cluster, view, fired }: Props) {
  const moment = use(MomentContext);
  const at = moment?.pointed ?? moment?.pinned ?? null;
  const counters = useQuery(objects("counter")).data;
  const readers = counters?.filter((one) => one.type === "linux" && (!cluster || isReadOn(one, cluster)));
  const isCpu = resource === "CPU";
  const expr = largestQuery(node, resource);
  const { from, to } = resolve(view.range, Date.now());
  // In a long range, a point of the CPU graph is the mean of minutes or hours, and its list must explain that point.
  const isOfPoint = isCpu && at !== null && at !== fired;
  // For memory the window only says how old a reading may be, and a few late ones must not empty the list.
  const interval = Math.max(intervalOf([expr], readers ?? []), isCpu ? 0 : USUAL_INTERVAL_MS);
  const timing = timingOf(isOfPoint ? to - from : 0, interval);
  const wanted = at === null ? { range: view.range, refresh: refreshOf(view) } : { range: absolute(at - 1000, at) };
  const { data, error } = useQuery({ ...instantQuery(withTimes(expr, timing), wanted), enabled: Boolean(counters) });
  const found = data && largestOf(data.series);
  return (
    <section className="card largest" aria-label={`Largest by ${resource}`}>
      <header className="row quiet small">
        {data && (
          <span>
            {isCpu ? `Of all processors, ${spanText(rateWindow(timing))} up to ` : "At "}
            <When at={data.to} as="moment" />
            {data.to === fired && ", when it fired"}
          </span>
        )}
        {view.params.has("at") ? (
          <button type="button" className="linkish push" onClick={() => moment?.pin(null)}>
            Back to the {fired ? "firing" : "latest"}
          </button>
        ) : (
          isCpu && !fired && <span className="push">Choose a time in the graph</span>
        )}
      </header>
      {error ? (
        <Trouble error={error} />
      ) : found === undefined ? (
        <Wait />
      ) : found === null ? (
        <p className="quiet">{node} has no reading at this time.</p>
      ) : found.programs.length + found.groups.length === 0 && readers?.length === 0 ? (
        <p className="quiet">Only a counter of type linux names programs, and this host has none.</p>
      ) : (
        <div>
          <List title="Programs" items={found.programs} isCpu={isCpu} />
          <List title="Units and containers" items={found.groups} isCpu={isCpu} />
        </div>
      )}
    </section>
  );
}

function List({ title, items, isCpu }: { title: string; items: Consumer[]; isCpu: boolean }) {
  return (
    <div>
      <h3>{title}</h3>
      {items.length === 0 && <p className="quiet">None in this reading.</p>}
      <ul aria-label={title}>
        {items.map(({ name, isContainer, value, share }) => (
          <li key={`${isContainer} ${name}`} style={{ "--share": share } as CSSProperties}>
            <span className="cut" title={name}>
              {name.replace(/\.service$/, "")} {isContainer && <span className="quiet small">container</span>}
            </span>
            <span className="num push">{isCpu ? valueText(share, "ratio", 1) : valueText(value, "bytes", 1)}</span>
          </li>
        ))}
      </ul>
    </div>
  );
}
