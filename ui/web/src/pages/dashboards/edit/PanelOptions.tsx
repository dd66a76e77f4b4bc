import { Autocomplete, Checkbox, Select, TextInput } from "@mantine/core";
import { useState } from "react";
import { Fold } from "../../../components/form/Fold";
import { NumberField } from "../../../components/form/NumberField";
import { patched } from "../../../lib/dashboards/edit";
import type { Panel, Style } from "../../../lib/dashboards/types";
import { regexOf } from "../../../lib/dashboards/variables";
import { namedColour } from "../../../lib/graphs/colours";
import { UNITS } from "../../../lib/graphs/value";
import { bind, ListOf } from "./inputs";

const COLOURS = ["green", "yellow", "orange", "red", "blue", "purple", "gray"];
const STACKS = { "": "No", normal: "On top of each other", percent: "As shares of 100 %" };
const REDUCTIONS = {
  last: "At the end of the time range",
  first: "First in the time range",
  min: "Lowest",
  max: "Highest",
  mean: "Mean",
  sum: "Sum",
};

function choices(labels: Record<string, string>) {
  return Object.entries(labels).map(([value, label]) => ({ value, label }));
}

function counted(title: string, items: object = []): string {
  const count = Object.keys(items).length;
  return count > 0 ? `${title} (${count})` : title;
}

interface Props {
  panel: Panel;
  onChange: (panel: Panel) => void;
}

/** How a panel shows its values. */
export function PanelOptions({ panel, onChange }: Props) {
  const field = bind(panel, onChange);
  const isGraph = panel.type === "graph";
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
        <Autocomplete label="Unit" data={UNITS} filter={({ options }) => options} {...field.value("unit", "")} />
        <NumberField
          label="Decimals"
          placeholder="auto"
          integer
          min={0}
          max={20}
          {...field.value("decimals", undefined)}
        />
        <NumberField label="Min" unit={panel.unit ?? ""} placeholder="auto" {...field.value("min", undefined)} />
        <NumberField label="Max" unit={panel.unit ?? ""} placeholder="auto" {...field.value("max", undefined)} />
      </div>
      {isGraph ? (
        <Select key="stack" label="Stack" data={choices(STACKS)} {...field.value("stack", "")} />
      ) : (
        <Select key="value" label="Value" data={choices(REDUCTIONS)} value={panel.reduce ?? "last"} onChange={reduce} />
      )}
      <Fold
        title={counted("Thresholds", panel.thresholds)}
        isNeeded={panel.thresholds?.some(({ from }) => typeof from === "string")}
      >
        <ListOf noun="threshold" blank={{ color: "red" }} {...field.value("thresholds", [])}>
          {(threshold, change) => (
            <div className="board-pair">
              <NumberField
                size="xs"
                aria-label="From"
                unit={panel.unit ?? ""}
                placeholder="From any value"
                {...bind(threshold, change).value("from", undefined)}
              />
              <Colour value={threshold.color} onChange={(color) => change({ ...threshold, color })} />
            </div>
          )}
        </ListOf>
      </Fold>
      {!isGraph && (
        <Fold title={counted("Words for values", panel.texts)}>
          <Words panel={panel} onChange={onChange} />
        </Fold>
      )}
      <Fold title={counted("Styles of single series", panel.styles)}>
        <ListOf noun="style" blank={{}} {...field.value("styles", [])}>
          {(style, change) => <StyleFields style={style} isGraph={isGraph} onChange={change} />}
        </ListOf>
      </Fold>
    </>
  );
}

function Colour(props: { value: string; onChange: (colour: string) => void }) {
  const isKnown = COLOURS.includes(props.value) || /^#[\da-f]{6}$/i.test(props.value);
  return (
    <Autocomplete
      {...props}
      size="xs"
      aria-label="Colour"
      placeholder="Colour"
      data={COLOURS}
      filter={({ options }) => options}
      error={props.value !== "" && !isKnown && "One of the list, or #rrggbb"}
      leftSection={isKnown && <span className="dot" style={{ background: namedColour(props.value) }} />}
    />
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

function StyleFields({
  style,
  isGraph,
  onChange,
}: {
  style: Style;
  isGraph: boolean;
  onChange: (next: Style) => void;
}) {
  const field = bind(style, onChange);
  const [isPattern, setPattern] = useState(Boolean(style.pattern));
  const toggle = () => {
    setPattern(!isPattern);
    onChange(patched(style, { series: style.pattern, pattern: style.series }));
  };
  return (
    <div className="board-pair board-style">
      <TextInput
        size="xs"
        aria-label="Series"
        placeholder="Name in the legend"
        required
        error={!regexOf(style.pattern ?? "") && "Not a regular expression"}
        {...field.text(isPattern ? "pattern" : "series")}
      />
      <Checkbox size="xs" mt={7} label="As a pattern" checked={isPattern} onChange={toggle} />
      <TextInput size="xs" aria-label="Other name" placeholder="Other name" {...field.text("name")} />
      <Colour {...field.value("color", "")} />
      {isGraph && <Checkbox size="xs" label="Below the axis" {...field.flag("negative")} />}
      {isGraph && <Checkbox size="xs" label="Dashed" {...field.flag("dashed")} />}
      {isGraph && <Checkbox size="xs" label="Not stacked" {...field.flag("unstacked")} />}
      <Checkbox size="xs" label="Hidden" {...field.flag("hidden")} />
    </div>
  );
}
