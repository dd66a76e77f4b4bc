import type { GraphProps } from "../../components/graph/props";
import { QueryGraph } from "../../components/graph/QueryGraph";
import type { Range } from "../../lib/graphs/range";
import { exactText } from "../../lib/graphs/value";
import { HAS_RESULT, type Parts, withinClusters } from "../../lib/triggers/form/expression";

interface Props extends Pick<GraphProps, "bands" | "marks" | "onZoom" | "onReset"> {
  parts: Parts;
  clusters: readonly string[];
  unit: string;
  refresh: number | false;
  range: Range;
}

/** The graph of what an expression measures. Of `up == 0` it draws `up`, because the result is empty while all is well. */
export function ExpressionGraph({ parts: { measured, op, threshold }, clusters, unit, ...rest }: Props) {
  const isCompared = op !== HAS_RESULT && typeof threshold === "number";
  return (
    <QueryGraph
      {...rest}
      title="The expression"
      queries={[{ expr: withinClusters(measured, clusters) }]}
      unit={unit}
      height={220}
      showsThresholds
      thresholds={isCompared ? [{ value: threshold, label: `fires ${op} ${exactText(threshold, unit)}` }] : []}
    />
  );
}
