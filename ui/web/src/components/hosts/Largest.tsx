import { useQuery } from "@tanstack/react-query";
import { type CSSProperties, use } from "react";
import { instantQuery, pointQuery } from "../../api/promql";
import { objects } from "../../api/queries";
import { type Consumer, largestOf, largestQuery, type Resource } from "../../lib/dashboards/builtIn/largest";
import { isReadOn } from "../../lib/fleet/fleet";
import { lastReadingQuery } from "../../lib/fleet/lastReading";
import { absolute, refreshOf, resolve } from "../../lib/graphs/range";
import { valueText } from "../../lib/graphs/value";
import { stepIn } from "../../lib/promql/timing";
import { spanText } from "../../lib/time";
import type { View } from "../dashboard/useBoard";
import { MomentContext } from "../graph/boardContext";
import { Trouble, Wait, When } from "../parts";

const MEMORY_AGE_MAX_MS = 60_000;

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
  const step = isCpu ? stepIn(isOfPoint ? to - from : 0) : MEMORY_AGE_MAX_MS;
  const wanted = at === null ? { range: view.range, refresh: refreshOf(view) } : { range: absolute(at - 1000, at) };
  const asked = useQuery(pointQuery(expr, { ...wanted, step }));
  // Unless somebody has chosen the time, a host that has died shows what it did last.
  const isSilent = (at === null || at === fired) && asked.data !== undefined && largestOf(asked.data.series) === null;
  const lastRead = useQuery({ ...instantQuery(lastReadingQuery(node), wanted), enabled: isSilent });
  const last = isSilent ? Math.round(1000 * (lastRead.data?.series[0]?.points[0]?.[1] ?? 0)) : 0;
  const before = useQuery({
    ...pointQuery(expr, { range: absolute(last - 1000, last), step }),
    enabled: last > 0,
  });
  const { data, error } = last > 0 ? before : asked;
  const found = data && largestOf(data.series);
  return (
    <section className="card largest" aria-label={`Largest by ${resource}`}>
      <header className="row quiet small">
        {data && (
          <span>
            {isCpu ? `Of all processors, ${spanText(data.window ?? 0)} up to ` : "At "}
            <When at={data.to} as="moment" />
            {data.to === fired && ", when it fired"}
            {last > 0 && (
              <>
                , its last reading, <When at={last} />
              </>
            )}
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
