import { Checkbox, MultiSelect, Select, TagsInput, TextInput } from "@mantine/core";
import { useState } from "react";
import { Fold } from "../../../components/form/Fold";
import { NumberField } from "../../../components/form/NumberField";
import { SpanField } from "../../../components/form/SpanField";
import { patched } from "../../../lib/dashboards/edit";
import type { Panel } from "../../../lib/dashboards/types";
import { REDUCTIONS as STATISTICS } from "../../../lib/graphs/series";
import { ColorsByValue, UnitFields } from "./formats";
import { bind, choices, counted, ListOf } from "./inputs";
import { ColumnFields, StyleFields } from "./parts";

const STACKS = { "": "No", normal: "On top of each other", percent: "As shares of 100 %" };
const DRAW_STYLES = { "": "Lines", bars: "Bars", points: "Points", states: "Strips of states" };
const LEGENDS = { "": "All series", "non-zero": "Without series that are always 0", hidden: "Hidden" };
const CONTENTS = { "": "The value", name: "The name in the legend", both: "The name and the value" };
const REDUCTIONS = {
  last: "At the end of the time range",
  first: "First in the time range",
  min: "Lowest",
  max: "Highest",
  mean: "Mean",
  sum: "Sum",
};

interface Props {
  panel: Panel;
  onChange: (panel: Panel) => void;
}

/** How a panel shows its values. */
export function PanelOptions({ panel, onChange }: Props) {
  const field = bind(panel, onChange);
  const isGraph = panel.type === "graph";
  const hasAxes = isGraph && panel.draw !== "states";
  // An instant query has one point, so its mean would be its last value.
  const reduce = (how: string | null) =>
    onChange({
      ...panel,
      reduce: how as Panel["reduce"],
      queries: panel.queries?.map((one) => patched(one, { instant: false })),
    });
  return (
    <>
      <div className="board-pair">
        <UnitFields format={panel} onChange={onChange} />
        <NumberField label="Min" unit={panel.unit ?? ""} placeholder="auto" {...field.value("min", undefined)} />
        <NumberField label="Max" unit={panel.unit ?? ""} placeholder="auto" {...field.value("max", undefined)} />
      </div>
      {isGraph ? (
        <Select key="draw" label="Draw as" data={choices(DRAW_STYLES)} {...field.value("draw", "")} />
      ) : (
        <Select key="value" label="Value" data={choices(REDUCTIONS)} value={panel.reduce ?? "last"} onChange={reduce} />
      )}
      {hasAxes && (
        <>
          <div className="board-pair">
            <Select label="Stack" data={choices(STACKS)} {...field.value("stack", "")} />
            <Select label="Names of series" data={choices(LEGENDS)} {...field.value("legend", "")} />
          </div>
          <MultiSelect label="Statistics in the legend" data={choices(STATISTICS)} {...field.value("statistics", [])} />
          <Checkbox label="Logarithmic axis" {...field.flag("log_axis")} />
        </>
      )}
      {panel.type === "number" && (
        <div className="board-pair">
          <Select label="Shows" data={choices(CONTENTS)} {...field.value("shows", "")} />
          <Select label="Trend" data={choices({ "": "None", lines: "As a line" })} {...field.value("draw", "")} />
        </div>
      )}
      <ColorsByValue format={panel} unit={panel.unit} hasMappings={!hasAxes} onChange={onChange} />
      {!hasAxes && (
        <Fold title={counted("Words for values", panel.texts)}>
          <Words panel={panel} onChange={onChange} />
        </Fold>
      )}
      <Fold title={counted("Styles of single series", panel.styles)}>
        <ListOf noun="style" blank={{}} {...field.value("styles", [])}>
          {(style, change) => <StyleFields item={style} panel={panel} onChange={change} />}
        </ListOf>
      </Fold>
      {panel.type === "table" && (
        <Fold title={counted("Columns", panel.columns)}>
          <div className="stack">
            <p className="quiet small">They are shown in this order, after the labels that no entry names.</p>
            <ListOf noun="column" blank={{}} isOrdered {...field.value("columns", [])}>
              {(column, change) => <ColumnFields item={column} panel={panel} onChange={change} />}
            </ListOf>
            <TagsInput
              size="xs"
              label="Join queries by these labels"
              placeholder="Default: those that they share"
              {...field.value("join", [])}
            />
            <TagsInput size="xs" label="Group rows by these labels" {...field.value("group_by", [])} />
          </div>
        </Fold>
      )}
      <Fold title="Time and missing data" isNeeded={Boolean(panel.range || panel.shift || panel.step || panel.no_data)}>
        <div className="board-pair">
          <SpanField label="Own time range" placeholder="The dashboard's" {...field.value("range", "")} />
          <SpanField label="Earlier by" placeholder="No shift" {...field.value("shift", "")} />
          <SpanField label="Shortest step" placeholder="auto" {...field.value("step", "")} />
          <TextInput label="Text without data" placeholder="No data" {...field.text("no_data")} />
        </div>
      </Fold>
    </>
  );
}

function Words({ panel, onChange }: Props) {
  // An object would put its keys in another order while they are typed.
  const [pairs, setPairs] = useState(Object.entries(panel.texts ?? {}));
  const set = (next: [string, string][]) => {
    setPairs(next);
    onChange(patched(panel, { texts: next.length > 0 ? Object.fromEntries(next) : undefined }));
  };
  return (
    <ListOf noun="word" blank={["", ""]} value={pairs} onChange={set}>
      {([value, word], change, index) => (
        <div className="board-pair">
          <TextInput
            size="xs"
            aria-label="For the value"
            placeholder="Value, such as 1"
            required
            value={value}
            error={
              value !== "" && pairs.findLastIndex(([other]) => other === value) > index && "A later word replaces it"
            }
            onChange={(event) => change([event.target.value, word])}
          />
          <TextInput
            size="xs"
            aria-label="Word"
            placeholder="Word, such as up"
            value={word}
            onChange={(event) => change([value, event.target.value])}
          />
        </div>
      )}
    </ListOf>
  );
}
