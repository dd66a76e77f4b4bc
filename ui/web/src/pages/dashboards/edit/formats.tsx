/** The inputs that a panel, a style and a column have in common: how values are written and coloured. */

import { Autocomplete, TextInput } from "@mantine/core";
import { Fold } from "../../../components/form/Fold";
import { NumberField } from "../../../components/form/NumberField";
import type { Style } from "../../../lib/dashboards/types";
import { namedColour } from "../../../lib/graphs/colours";
import { MOMENTS, UNITS } from "../../../lib/graphs/value";
import { bind, counted, ListOf } from "./inputs";

const COLOURS = ["green", "yellow", "orange", "red", "blue", "purple", "gray"];
const PANEL_UNITS = [...UNITS, ...MOMENTS.keys(), "short", "none"];

type Format = Pick<Style, "unit" | "decimals" | "thresholds" | "mappings">;

interface Props<T> {
  format: T;
  onChange: (next: T) => void;
}

export function UnitFields<T extends Format>({ format, onChange, size }: Props<T> & { size?: "xs" }) {
  const field = bind<Format>(format, onChange as (next: Format) => void);
  return (
    <>
      <Autocomplete
        size={size}
        label="Unit"
        data={PANEL_UNITS}
        filter={({ options }) => options}
        {...field.value("unit", "")}
      />
      <NumberField
        size={size}
        label="Decimals"
        placeholder="auto"
        integer
        min={0}
        max={20}
        {...field.value("decimals", undefined)}
      />
    </>
  );
}

/** Thresholds, and mappings for ranges of values. */
export function ColorsByValue<T extends Format>(props: Props<T> & { unit: string | undefined; hasMappings: boolean }) {
  const { format, unit = "", hasMappings, onChange } = props;
  const field = bind<Format>(format, onChange as (next: Format) => void);
  // A number that is typed wrongly stays a text, and its input must stay in sight.
  const isWrong = (...values: unknown[]) => values.some((value) => typeof value === "string");
  return (
    <>
      <Fold
        title={counted("Thresholds", format.thresholds)}
        isNeeded={format.thresholds?.some(({ from }) => isWrong(from))}
      >
        <ListOf noun="threshold" blank={{ color: "red" }} {...field.value("thresholds", [])}>
          {(threshold, change) => (
            <div className="board-pair">
              <NumberField
                size="xs"
                aria-label="From"
                unit={unit}
                placeholder="From any value"
                {...bind(threshold, change).value("from", undefined)}
              />
              <Colour value={threshold.color} onChange={(color) => change({ ...threshold, color })} />
            </div>
          )}
        </ListOf>
      </Fold>
      {hasMappings && (
        <Fold
          title={counted("Words and colours for ranges", format.mappings)}
          isNeeded={format.mappings?.some(({ from, to }) => isWrong(from, to))}
        >
          <ListOf noun="range" blank={{}} {...field.value("mappings", [])}>
            {(mapping, change) => {
              const own = bind(mapping, change);
              return (
                <div className="board-pair board-style">
                  <NumberField
                    size="xs"
                    aria-label="From"
                    unit={unit}
                    placeholder="From any value"
                    {...own.value("from", undefined)}
                  />
                  <NumberField
                    size="xs"
                    aria-label="To"
                    unit={unit}
                    placeholder="To any value"
                    {...own.value("to", undefined)}
                  />
                  {mapping.equals !== undefined && <TextInput size="xs" aria-label="Text" {...own.text("equals")} />}
                  <TextInput size="xs" aria-label="Word" placeholder="Word" {...own.text("text")} />
                  <Colour {...own.value("color", "")} />
                </div>
              );
            }}
          </ListOf>
        </Fold>
      )}
    </>
  );
}

export function Colour(props: { value: string; onChange: (colour: string) => void }) {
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
