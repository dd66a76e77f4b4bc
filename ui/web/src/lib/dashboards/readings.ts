/** One value for each series: what numbers, gauges, bars and tables show. */

import { numberIn, valueText } from "../graphs/value";
import { renamed, styleOf } from "../promql/lines";
import { distinct } from "../promql/names";
import type { Zone } from "../time";
import type { Panel } from "./types";

/** How values are written and coloured. A style or a column may change that of its panel. */
export type Format = Partial<
  Pick<Panel, "type" | "unit" | "decimals" | "min" | "max" | "thresholds" | "texts" | "mappings">
>;

export interface Reading {
  /** The index of its query in the panel. */
  query: number;
  labels: Record<string, string>;
  name: string;
  value: number | null;
  color?: string | undefined;
  /** Its course over the range, as an SVG path of 100 × 20. */
  trend?: string | undefined;
  /** That of the panel, with what the styles of this series say. */
  format?: Format;
}

function mappingOf(value: number | null, { mappings = [] }: Format) {
  return mappings.find(
    ({ from, to, equals }) => !equals && value !== null && value >= (from ?? value) && value <= (to ?? value),
  );
}

/** The word and the colour for the value of a label, or for a name that a number shows. */
export function mappedText(text: string, format: Format): { text: string; color: string | undefined } {
  const mapping = format.mappings?.find(({ equals }) => equals && equals === text) ?? mappingOf(numberIn(text), format);
  return { text: mapping?.text || text, color: mapping?.color || undefined };
}

export function readingColor(value: number | null, format: Format): string | undefined {
  const steps = (format.thresholds ?? []).map(({ from, color }) => ({ from: from ?? Number.NEGATIVE_INFINITY, color }));
  const step = steps
    .sort((one, other) => one.from - other.from)
    .findLast(({ from }) => value !== null && value >= from);
  return mappingOf(value, format)?.color || step?.color;
}

/** The word that stands for a value, if there is one. */
function wordFor(value: number | null, format: Format): string | undefined {
  return (
    Object.entries(format.texts ?? {}).find(([key]) => Number(key) === value)?.[1] ??
    (mappingOf(value, format)?.text || undefined)
  );
}

export function readingText(value: number | null, format: Format, zone?: Zone): string {
  return wordFor(value, format) ?? valueText(value, format.unit, format.decimals, zone);
}

/** A format with the fields that a style or a column gives. */
export function formatWith(format: Format, own: { [Field in keyof Format]?: Format[Field] | null }): Format {
  return {
    unit: own.unit || format.unit,
    decimals: own.decimals ?? format.decimals,
    min: own.min ?? format.min,
    max: own.max ?? format.max,
    thresholds: own.thresholds ?? format.thresholds,
    mappings: own.mappings ?? format.mappings,
    texts: own.mappings ? {} : format.texts,
  };
}

/** The readings with the names, formats and colours that the panel gives them, and without those that it hides. */
export function styled(readings: Reading[], panel: Panel): Reading[] {
  const shown = readings.flatMap((one) => {
    const name = renamed(one.name, panel.styles ?? []);
    const style = styleOf(name, panel.styles ?? [], one.query);
    const format = formatWith(panel, style);
    const word = panel.shows === "name" ? mappedText(name, format) : undefined;
    const color = style.color ?? word?.color ?? readingColor(one.value, format);
    return style.hidden ? [] : [{ ...one, name: style.name ?? word?.text ?? name, color, format }];
  });
  // A table shows no names, and may have thousands of series.
  const names =
    panel.type === "table"
      ? []
      : distinct(
          shown.map(({ name }) => name),
          shown.map(({ labels }) => labels),
        );
  return shown.map((one, at) => ({ ...one, name: names[at] ?? one.name }));
}

/** A function that tells how far a value fills a gauge or a bar, from 0 to 1. */
export function scaleOf(readings: Reading[], format: Format): (value: number | null) => number {
  const marks = (format.thresholds ?? []).map(({ from }) => from);
  const values = [...readings.map(({ value }) => value), ...marks].filter((one): one is number => Number.isFinite(one));
  const whole = format.unit === "ratio" ? 1 : format.unit === "%" || format.unit === "percent" ? 100 : null;
  const min = format.min ?? Math.min(0, ...values);
  const max = format.max ?? whole ?? Math.max(min, ...values);
  return (value) => (value === null || max <= min ? 0 : Math.max(0, Math.min(1, (value - min) / (max - min))));
}
