import { useMemo } from "react";
import type { GraphProps } from "../../components/graph/props";
import { QueryPlot, useQueryLines } from "../../components/graph/QueryGraph";
import { emphasised, isSeriesOf } from "../../lib/graphs/emphasis";
import type { Range } from "../../lib/graphs/range";
import { exactText } from "../../lib/graphs/value";
import type { Incident } from "../../lib/incidents/incidents";
import { quoted } from "../../lib/promql/quote";
import { HAS_RESULT, type Parts, withinClusters } from "../../lib/triggers/form/expression";

interface Source {
  range: Range;
  refresh: number | false;
  /** Its series are bold, and the others grey. */
  incident?: Incident | undefined;
}

interface Props extends Source, Pick<GraphProps, "bands" | "marks" | "height" | "onZoom" | "onReset"> {
  parts: Parts;
  clusters: readonly string[];
  unit: string;
}

/** The graph of what an expression measures. Of `up == 0` it draws `up`, because the result is empty while all is well. */
export function ExpressionGraph({ parts, clusters, unit, range, refresh, incident, height = 220, ...rest }: Props) {
  const { measured, op, threshold } = parts;
  const isCompared = op !== HAS_RESULT && typeof threshold === "number";
  const read = useLines(withinClusters(measured, clusters), { range, refresh, incident });
  return (
    <QueryPlot
      {...rest}
      title="The expression"
      read={read}
      unit={unit}
      height={height}
      showsThresholds
      fires={isCompared ? op : undefined}
      thresholds={isCompared ? [{ value: threshold, label: `fires ${op} ${exactText(threshold, unit)}` }] : []}
    />
  );
}

function useLines(expr: string, { range, refresh, incident }: Source) {
  const node = incident?.node ?? "";
  const all = useQueryLines({ queries: [{ expr }], range, refresh });
  // A graph draws only the first series of a large fleet. If the host is not among them, it is read alone.
  const isLeftOut = node !== "" && all.query.data?.present[0]?.isCut === true && !all.lines.hosts.includes(node);
  const ofHost = `(${expr}\n) and on (node) label_replace(vector(1), "node", ${quoted(node)}, "", "")`;
  const alone = useQueryLines({ queries: [{ expr: ofHost }], range, refresh, enabled: isLeftOut });
  const read = isLeftOut && alone.lines.labels.length > 0 ? alone : all;
  const labels = incident?.labels;
  const lines = useMemo(() => {
    const isOwn = labels ? read.lines.sources.map((one) => isSeriesOf(one.labels, { node, labels })) : [];
    const drawn = { ...read.lines, ...emphasised(read.lines, isOwn) };
    return { ...drawn, hosts: drawn.labels.map((one) => read.lines.hosts[read.lines.labels.indexOf(one)]) };
  }, [read.lines, node, labels]);
  return { ...read, lines };
}
