/** One value for each series: what numbers, gauges, bars and tables show. */

import { valueText } from "../graphs/value";
import type { Panel, Style } from "./types";
import { regexOf } from "./variables";

export interface Reading {
  /** The index of its query in the panel. */
  query: number;
  labels: Record<string, string>;
  name: string;
  value: number | null;
  color?: string | undefined;
}

export function reduced(all: (number | null)[], how: Panel["reduce"]): number | null {
  const values = all.filter((value): value is number => value !== null && !Number.isNaN(value));
  if (values.length === 0) {
    return null;
  }
  const sum = values.reduce((total, value) => total + value);
  const [min, max] = [Math.min(...values), Math.max(...values)];
  return { last: values.at(-1), first: values[0], min, max, mean: sum / values.length, sum }[how ?? "last"] ?? null;
}

function thresholdColor(value: number | null, { thresholds = [] }: Panel): string | undefined {
  const steps = thresholds.map(({ from, color }) => ({ from: from ?? Number.NEGATIVE_INFINITY, color }));
  return steps.sort((one, other) => one.from - other.from).findLast(({ from }) => value !== null && value >= from)
    ?.color;
}

/** The readings with the names and colours that the panel gives them, and without those that it hides. */
export function styled(readings: Reading[], panel: Panel): Reading[] {
  const rules = (panel.styles ?? []).map((style) => ({
    style,
    pattern: style.pattern ? regexOf(style.pattern) : null,
  }));
  return readings.flatMap((one) => {
    const fitting = rules.filter(({ style, pattern }) => style.series === one.name || pattern?.test(one.name));
    const { hidden, name, color }: Style = Object.assign({}, ...fitting.map(({ style }) => style));
    return hidden ? [] : [{ ...one, name: name ?? one.name, color: color ?? thresholdColor(one.value, panel) }];
  });
}

export function readingText(value: number | null, { texts = {}, unit, decimals }: Panel): string {
  const word = Object.entries(texts).find(([key]) => Number(key) === value)?.[1];
  return word ?? valueText(value, unit, decimals ?? undefined);
}

/** A function that tells how far a value fills a gauge or a bar, from 0 to 1. */
export function scaleOf(readings: Reading[], panel: Panel): (value: number | null) => number {
  const marks = (panel.thresholds ?? []).map(({ from }) => from);
  const values = [...readings.map(({ value }) => value), ...marks].filter((one): one is number => Number.isFinite(one));
  const whole = panel.unit === "ratio" ? 1 : panel.unit === "%" || panel.unit === "percent" ? 100 : null;
  const min = panel.min ?? Math.min(0, ...values);
  const max = panel.max ?? whole ?? Math.max(min, ...values);
  return (value) => (value === null || max <= min ? 0 : Math.max(0, Math.min(1, (value - min) / (max - min))));
}

export interface TableRow {
  key: string;
  labels: Record<string, string>;
  /** By the index of the query. */
  cells: (Reading | undefined)[];
}

/** A column for each label. Series of different queries share a row if their labels are the same. */
export function tableOf(readings: Reading[]): { labels: string[]; rows: TableRow[] } {
  const metrics = new Map(readings.map((one) => [one.query, one.labels["__name__"]]));
  const needsMetric = readings.some((one) => one.labels["__name__"] !== metrics.get(one.query));
  const labels = [...new Set(readings.flatMap((one) => Object.keys(one.labels)))]
    .filter((label) => needsMetric || label !== "__name__")
    .sort((one, other) => Number(other === "node") - Number(one === "node") || one.localeCompare(other));
  const rows = new Map<string, TableRow>();
  for (const reading of readings) {
    const key = JSON.stringify(labels.map((label) => reading.labels[label]));
    const row = rows.get(key) ?? { key, labels: reading.labels, cells: [] };
    row.cells[reading.query] = reading;
    rows.set(key, row);
  }
  return { labels, rows: [...rows.values()] };
}
