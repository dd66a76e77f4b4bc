import type { Hints } from "./hint";

function within(place: string, hints: Hints): Hints {
  return Object.fromEntries(Object.entries(hints).map(([name, hint]) => [`${place}.${name}`, hint]));
}

const COLOUR = { label: "Colour" };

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
    values: "",
    pattern: { label: "Filter" },
    default: "",
    multi: { label: "Several values" },
    all: { label: "Offer All" },
    all_value: { label: "All means" },
    hidden: "",
  }),
  rows: { label: "Row" },
  ...within("rows", { title: "", collapsed: { label: "Folded at first" }, panels: { label: "Panel" } }),
  ...within("rows.panels", {
    type: "",
    title: "",
    description: "",
    at: { label: "Place" },
    queries: { label: "Query" },
    unit: "",
    decimals: "",
    min: "",
    max: "",
    stack: "",
    reduce: { label: "Value" },
    thresholds: { label: "Threshold" },
    texts: { label: "Words for values" },
    styles: { label: "Style" },
    text: "",
  }),
  ...within("rows.panels.at", { x: "", y: "", w: { label: "Width" }, h: { label: "Height" } }),
  ...within("rows.panels.queries", { expr: { label: "PromQL" }, legend: "", instant: "" }),
  ...within("rows.panels.thresholds", { from: "", color: COLOUR }),
  ...within("rows.panels.styles", {
    series: "",
    pattern: "",
    name: "",
    color: COLOUR,
    negative: "",
    dashed: "",
    unstacked: "",
    hidden: "",
  }),
};
