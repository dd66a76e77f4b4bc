import type { GraphProps } from "../../components/graph/props";
import { QueryGraph } from "../../components/graph/QueryGraph";
import { useSettled } from "../../components/hooks/useSettled";
import { Empty } from "../../components/parts";
import type { Range } from "../../lib/graphs/range";
import { comparedIn, isComplete, withinCluster } from "../../lib/triggers/form/expression";
import { counterOf, type Query } from "../../lib/triggers/form/queries";
import { acrossOf, type Trigger, thresholdsOf } from "../../lib/triggers/triggers";

interface Props extends Pick<GraphProps, "bands" | "marks"> {
  name: string;
  query: Query;
  trigger: Trigger;
  refresh: number | false;
  range: Range;
}

/** The graph of a condition in PromQL. It is computed, so it also has the time before its counter was saved. */
export function ExpressionGraph({ name, query, trigger, ...rest }: Props) {
  const counter = counterOf(name, query, trigger.cluster);
  // Of `up == 0` it draws `up`, because the result itself is empty while all is well.
  const compared = query.isAny && !acrossOf(trigger) ? comparedIn(query.expr) : null;
  const expr = useSettled(isComplete(query.expr) ? (compared?.left ?? String(counter["query"])) : "");
  if (!expr) {
    return <Empty title="Enter a complete expression to see the graph." />;
  }
  const scoped = counter["scope"] === "all" ? expr : withinCluster(expr, trigger.cluster);
  const across = acrossOf(trigger);
  const unit = String(counter["unit"]);
  return (
    <QueryGraph
      {...rest}
      title="The expression"
      queries={[
        across ? { expr: `${across}(${scoped}\n)`, legend: `${across} of ${trigger.cluster}` } : { expr: scoped },
      ]}
      unit={unit}
      height={220}
      showsThresholds
      thresholds={
        compared
          ? [{ value: compared.value, label: `fires ${compared.op} ${compared.value}` }]
          : thresholdsOf(trigger, name, unit)
      }
    />
  );
}
