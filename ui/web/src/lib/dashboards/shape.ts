/** Tells whether the page can draw what somebody has typed. The API checks everything else when it is saved. */

import { COLUMNS, HEIGHT_MAX } from "./layout";
import type { Panel } from "./types";

export const PANEL_TYPES: Record<Panel["type"], string> = {
  graph: "Graph",
  number: "Number",
  gauge: "Gauge",
  bars: "Bars",
  table: "Table",
  text: "Text",
};

/** Gives the JSON pointer and the text of each mistake. */
type Check = (value: unknown, at: string) => [string, string][];

function is(what: string, holds: (value: unknown) => boolean): Check {
  return (value, at) => (holds(value) ? [] : [[at, `this must be ${what}`]]);
}

const text = is("a text", (value) => typeof value === "string");
const number = is("a number", Number.isFinite);

function whole(min: number, max: number): Check {
  return is(
    `a whole number from ${min} to ${max}`,
    (one) => Number.isInteger(one) && Number(one) >= min && Number(one) <= max,
  );
}

function list(item: Check): Check {
  return (value, at) =>
    Array.isArray(value) ? value.flatMap((one, index) => item(one, `${at}/${index}`)) : [[at, "this must be a list"]];
}

function fields(required: Record<string, Check>, optional: Record<string, Check> = {}): Check {
  return (value, at) =>
    value === null || typeof value !== "object" || Array.isArray(value)
      ? [[at, "this must have fields"]]
      : Object.entries({ ...required, ...optional }).flatMap(([name, check]) => {
          const field = (value as Record<string, unknown>)[name];
          return field === undefined && name in optional ? [] : check(field, `${at}/${name}`);
        });
}

function texts(...names: string[]): Record<string, Check> {
  return Object.fromEntries(names.map((name) => [name, text]));
}

const TYPES = Object.keys(PANEL_TYPES);
const words = is(
  "a map of texts",
  (value) => value !== null && Object.values(value ?? {}).every((one) => typeof one === "string"),
);

const format = {
  unit: text,
  decimals: whole(0, 20),
  thresholds: list(fields(texts("color"), { from: number })),
  mappings: list(fields({}, { ...texts("equals", "text", "color"), from: number, to: number })),
};
const query = whole(1, 64);

const panel = fields(
  { type: is(`one of ${TYPES.join(", ")}`, (value) => TYPES.includes(value as string)) },
  {
    ...texts("title", "description", "text", "stack", "reduce", "repeat", "range", "step", "no_data", "shows"),
    ...texts("shift", "draw", "legend"),
    ...format,
    at: fields({ x: whole(0, COLUMNS - 1), y: whole(0, 65_535), w: whole(1, COLUMNS), h: whole(1, HEIGHT_MAX) }),
    queries: list(fields(texts("expr"), texts("legend"))),
    per_row: whole(1, COLUMNS),
    min: number,
    max: number,
    statistics: list(text),
    styles: list(
      fields(
        {},
        {
          ...texts("series", "pattern", "name", "replace", "draw", "color"),
          ...format,
          query,
          min: number,
          max: number,
        },
      ),
    ),
    columns: list(fields({}, { ...texts("label", "pattern", "name", "sort", "reduce"), ...format, query })),
    join: list(text),
    group_by: list(text),
    texts: words,
  },
);

const variable = fields(texts("name"), {
  ...texts("title", "label", "of", "query", "pattern", "all_value"),
  values: list(text),
  default: list(text),
});

const dashboard = fields(
  {},
  {
    ...texts("name", "title", "description", "cluster", "range"),
    variables: list(variable),
    rows: list(fields({ panels: list(panel) }, texts("title", "repeat"))),
  },
);

export function shapeErrors(value: unknown): Map<string, string> {
  return new Map(dashboard(value, ""));
}

export function isDrawable(value: Panel): boolean {
  return panel(value, "").length === 0;
}
