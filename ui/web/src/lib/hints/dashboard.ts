import type { Hints } from "./hint";

function within(place: string, hints: Hints): Hints {
  return Object.fromEntries(Object.entries(hints).map(([name, hint]) => [`${place}.${name}`, hint]));
}

const COLOUR = { label: "Colour" };

/** The fields that panels, styles and columns have in common. */
function format(place: string): Hints {
  return {
    ...within(place, { unit: "", decimals: "", thresholds: { label: "Threshold" }, mappings: { label: "Range" } }),
    ...within(`${place}.thresholds`, { from: "", color: COLOUR }),
    ...within(`${place}.mappings`, {
      from: "",
      to: "",
      equals: { label: "Text" },
      text: { label: "Word" },
      color: COLOUR,
    }),
  };
}

/** Dashboards have an editor of their own. These labels name the places of errors as its inputs do. */
export const dashboard: Hints = {
  title: "",
  cluster: "",
  range: { label: "Time range" },
  variables: { label: "Variable" },
  ...within("variables", {
    name: "",
    title: "",
    label: "",
    of: { label: "Among the series" },
    query: { label: "PromQL" },
    values: "",
    pattern: { label: "Filter" },
    default: "",
    multi: { label: "Several values" },
    all: { label: "Offer All" },
    all_value: { label: "All means" },
    hidden: "",
  }),
  rows: { label: "Row" },
  ...within("rows", { title: "", collapsed: { label: "Folded at first" }, repeat: "", panels: { label: "Panel" } }),
  ...within("rows.panels", {
    type: "",
    title: "",
    description: "",
    at: { label: "Place" },
    queries: { label: "Query" },
    repeat: "",
    per_row: { label: "Copies side by side" },
    range: { label: "Own time range" },
    shift: { label: "Earlier by" },
    draw: { label: "Draw as" },
    log_axis: { label: "Logarithmic axis" },
    legend: { label: "Names of series" },
    group_by: { label: "Group rows by these labels" },
    step: { label: "Shortest step" },
    min: "",
    max: "",
    stack: "",
    reduce: { label: "Value" },
    statistics: { label: "Statistics in the legend" },
    shows: "",
    no_data: { label: "Text without data" },
    columns: { label: "Column" },
    join: { label: "Join queries by these labels" },
    texts: { label: "Words for values" },
    styles: { label: "Style" },
    text: "",
  }),
  ...within("rows.panels.at", { x: "", y: "", w: { label: "Width" }, h: { label: "Height" } }),
  ...within("rows.panels.queries", { expr: { label: "PromQL" }, legend: "", instant: "" }),
  ...format("rows.panels"),
  ...format("rows.panels.styles"),
  ...format("rows.panels.columns"),
  ...within("rows.panels.columns", {
    label: "",
    query: "",
    pattern: "",
    name: { label: "Heading" },
    hidden: "",
    reduce: { label: "Value of a group" },
    sort: { label: "Order of the rows" },
  }),
  ...within("rows.panels.styles", {
    series: "",
    pattern: "",
    name: "",
    color: COLOUR,
    query: "",
    replace: { label: "Replace with" },
    draw: { label: "Draw as" },
    right_axis: "",
    min: "",
    max: "",
    negative: "",
    dashed: "",
    unstacked: "",
    hidden: "",
  }),
};
