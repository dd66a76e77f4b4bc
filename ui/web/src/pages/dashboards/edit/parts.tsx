/** The inputs for parts of a panel: some of its series, or a column. */

import { Checkbox, Select, TextInput } from "@mantine/core";
import { useState } from "react";
import { NumberField } from "../../../components/form/NumberField";
import { patched } from "../../../lib/dashboards/edit";
import type { Panel, Style, TableColumn } from "../../../lib/dashboards/types";
import { regexOf } from "../../../lib/dashboards/variables";
import { REDUCTIONS } from "../../../lib/graphs/series";
import { ColorsByValue, Colour, UnitFields } from "./formats";
import { bind, choices } from "./inputs";

const SORTS = { "": "Not sorted by it", ascending: "Lowest first", descending: "Highest first" };
const DRAW_STYLES = { "": "Drawn like the others", lines: "Lines", bars: "Bars", points: "Points" };

interface Props<T> {
  item: T;
  panel: Panel;
  onChange: (next: T) => void;
}

/** Chooses what a style or a column applies to: the one with a name, those that fit a pattern, or a query. */
function Subject({ item, panel, onChange, byName }: Props<Style & TableColumn> & { byName: "series" | "label" }) {
  const [typed, setTyped] = useState<"series" | "label" | "pattern">(item.pattern ? "pattern" : byName);
  const noun = byName === "series" ? "Series" : "Label";
  const queries = (panel.queries ?? []).map((_, index) => ({ value: String(index + 1), label: `Query ${index + 1}` }));
  const choose = (next: string | null) => {
    const none = { [byName]: undefined, pattern: undefined, query: undefined };
    if (next === byName || next === "pattern") {
      setTyped(next);
      onChange(patched(item, { ...none, [next]: item[typed] }));
    } else if (next) {
      onChange(patched(item, { ...none, query: Number(next) }));
    }
  };
  return (
    <>
      <Select
        size="xs"
        aria-label="Applies to"
        data={[...choices({ [byName]: `${noun} by name`, pattern: `${noun} by pattern` }), ...queries]}
        value={item.query ? String(item.query) : typed}
        onChange={choose}
      />
      {item.query ? (
        <span />
      ) : (
        <TextInput
          size="xs"
          aria-label={noun}
          placeholder={
            typed === "pattern" ? "Regular expression" : typed === "label" ? "Such as instance" : "Name in the legend"
          }
          required
          error={!regexOf(item.pattern ?? "") && "Not a regular expression"}
          {...bind(item, onChange).text(typed)}
        />
      )}
    </>
  );
}

export function StyleFields(props: Props<Style>) {
  const { item: style, panel, onChange } = props;
  const field = bind(style, onChange);
  const isGraph = panel.type === "graph";
  const unit = style.unit || panel.unit || "";
  return (
    <div className="stack board-style">
      <div className="board-pair">
        <Subject {...props} byName="series" />
        <TextInput size="xs" aria-label="Other name" placeholder="Other name" {...field.text("name")} />
        <Colour {...field.value("color", "")} />
        {style.pattern && (
          <TextInput
            size="xs"
            aria-label="Replace with"
            placeholder="Replace with, such as $1"
            {...field.text("replace")}
          />
        )}
        {isGraph && <Select size="xs" aria-label="Draw as" data={choices(DRAW_STYLES)} {...field.value("draw", "")} />}
        <UnitFields size="xs" format={style} onChange={onChange} />
        <NumberField size="xs" label="Min" unit={unit} placeholder="auto" {...field.value("min", undefined)} />
        <NumberField size="xs" label="Max" unit={unit} placeholder="auto" {...field.value("max", undefined)} />
        {isGraph && (
          <>
            <Checkbox size="xs" label="Right axis" {...field.flag("right_axis")} />
            <Checkbox size="xs" label="Below the axis" {...field.flag("negative")} />
            <Checkbox size="xs" label="Dashed" {...field.flag("dashed")} />
            <Checkbox size="xs" label="Not stacked" {...field.flag("unstacked")} />
          </>
        )}
        <Checkbox size="xs" label="Hidden" {...field.flag("hidden")} />
      </div>
      {!isGraph && <ColorsByValue format={style} unit={unit} hasMappings onChange={onChange} />}
    </div>
  );
}

export function ColumnFields(props: Props<TableColumn>) {
  const { item: column, panel, onChange } = props;
  const field = bind(column, onChange);
  return (
    <div className="stack board-style">
      <div className="board-pair">
        <Subject {...props} byName="label" />
        <TextInput size="xs" aria-label="Heading" placeholder="Heading" {...field.text("name")} />
        <Select size="xs" aria-label="Order of the rows" data={choices(SORTS)} {...field.value("sort", "")} />
        {column.query && panel.group_by && (
          <Select size="xs" label="Value of a group" data={choices(REDUCTIONS)} {...field.value("reduce", "last")} />
        )}
        {column.query && <UnitFields size="xs" format={column} onChange={onChange} />}
        <Checkbox size="xs" label="Hidden" {...field.flag("hidden")} />
      </div>
      {(column.query || column.mappings) && (
        <ColorsByValue format={column} unit={column.unit || panel.unit} hasMappings onChange={onChange} />
      )}
    </div>
  );
}
