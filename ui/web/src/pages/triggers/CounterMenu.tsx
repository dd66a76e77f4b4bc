import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { GraphMenu } from "../../components/graph/GraphMenu";
import type { Range } from "../../lib/graphs/range";
import { counterQuery } from "../../lib/promql/ofCounter";
import { acrossOf, type Trigger } from "../../lib/triggers/triggers";

/** The menu of a trigger's graph. The thresholds go with it to a dashboard. */
export function CounterMenu({ trigger, name, range }: { trigger: Trigger; name: string; range: Range }) {
  const counter = useQuery(objects("counter")).data?.find((one) => one.name === name);
  if (!counter) {
    return null;
  }
  const { cluster = "", when = [] } = trigger;
  const { unit = "" } = counter;
  const across = acrossOf(trigger);
  const each = counterQuery(counter, { cluster, node: null, jvm: null, agg: "avg" });
  const graph = { title: `${name} on ${cluster}`, queries: [{ expr: across ? `${across}(${each})` : each }], unit };
  const limits = new Set(when.filter((one) => one.counter === name).map(({ threshold }) => threshold));
  const thresholds = [...limits].sort((a, b) => a - b).map((from) => ({ from, color: "red" }));
  return (
    <GraphMenu
      {...graph}
      range={range}
      cluster={cluster}
      counter={across ? undefined : name}
      panel={{ type: "graph", ...graph, thresholds }}
    />
  );
}
