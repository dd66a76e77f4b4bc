import { stepOf } from "../../../lib/dashboards/step";
import { namedColour } from "../../../lib/graphs/colours";
import { valueText } from "../../../lib/graphs/value";
import { QueryGraph } from "../../graph/QueryGraph";
import { movesOf } from "../../graph/view";
import type { PanelProps } from "./props";
import { States } from "./States";

export function GraphPanel({ panel, view, enabled }: PanelProps) {
  const lines = (panel.thresholds ?? []).flatMap(({ from, color }) =>
    typeof from === "number" ? [{ value: from, label: valueText(from, panel.unit), colour: namedColour(color) }] : [],
  );
  return (
    <QueryGraph
      {...movesOf(view)}
      fill
      group="monitor"
      enabled={enabled}
      title={panel.title || "a query"}
      queries={panel.queries ?? []}
      unit={panel.unit ?? ""}
      stack={panel.stack ?? undefined}
      min={panel.min ?? undefined}
      max={panel.max ?? undefined}
      decimals={panel.decimals ?? undefined}
      draw={panel.draw}
      render={panel.draw === "states" ? (graph) => <States {...graph} format={panel} /> : undefined}
      isLog={panel.log_axis}
      legend={panel.legend ?? undefined}
      styles={panel.styles}
      statistics={panel.statistics}
      step={stepOf(panel, view.range)}
      nothing={panel.no_data}
      thresholds={lines}
    />
  );
}
