/** The rows and columns of a table. */

import { reduced } from "../graphs/series";
import { distinct } from "../promql/names";
import { type Reading, readingColor } from "./readings";
import type { Panel, TableColumn } from "./types";
import { regexOf } from "./variables";

export interface TableRow {
  key: number;
  labels: Record<string, string>;
  /** By the index of the query. */
  cells: (Reading | undefined)[];
}

function grouped<T, K>(items: T[], keyOf: (item: T) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  for (const item of items) {
    const key = keyOf(item);
    groups
      .set(key, groups.get(key) ?? [])
      .get(key)
      ?.push(item);
  }
  return groups;
}

/**
 * A column for each label. A series joins the rows that agree with it in the labels of `join`, or else in all labels that both
 * have. Several series of one query that would join the same rows get rows of their own.
 */
export function tableOf(readings: Reading[], join: string[] = []): { labels: string[]; rows: TableRow[] } {
  const metrics = new Map(readings.map((one) => [one.query, one.labels["__name__"]]));
  const needsMetric = readings.some((one) => one.labels["__name__"] !== metrics.get(one.query));
  const labelsOf = (some: { labels: Record<string, string> }[]) =>
    [...new Set(some.flatMap((one) => Object.keys(one.labels)))].filter((label) => needsMetric || label !== "__name__");
  // The query with the most labels comes first, so that a value of a host is repeated in the row of each of its disks.
  const queries = [...grouped(readings, ({ query }) => query).values()]
    .map((series) => ({ series, labels: labelsOf(series) }))
    .sort((one, other) => other.labels.length - one.labels.length);
  const rows: TableRow[] = [];
  for (const { series, labels } of queries) {
    const shared = join.length > 0 ? join : labelsOf(rows).filter((label) => labels.includes(label));
    const keyOf = (one: Reading | TableRow) => JSON.stringify(shared.map((label) => one.labels[label]));
    const rowsByKey = grouped(rows, keyOf);
    const seriesByKey = grouped(series, keyOf);
    for (const reading of series) {
      const key = keyOf(reading);
      const joined = seriesByKey.get(key)?.length === 1 ? rowsByKey.get(key) : undefined;
      const own: TableRow = { key: rows.length, labels: {}, cells: [] };
      if (!joined) {
        rows.push(own);
      }
      for (const row of joined ?? [own]) {
        row.labels = { ...reading.labels, ...row.labels };
        row.cells[reading.query] = reading;
      }
    }
  }
  const labels = labelsOf(readings).sort(
    (one, other) => Number(other === "node") - Number(one === "node") || one.localeCompare(other),
  );
  return { labels, rows };
}

/** One row for all rows that agree in the labels of `group_by`. It has the other labels of the last row. */
export function groupedRows(rows: TableRow[], { group_by = [], columns = [], queries = [] }: Panel): TableRow[] {
  if (group_by.length === 0) {
    return rows;
  }
  const groups = grouped(rows, ({ labels }) => JSON.stringify(group_by.map((label) => labels[label])));
  const cellOf = (group: TableRow[], query: number) => {
    const cells = group.flatMap((row) => row.cells[query] ?? []);
    const values = cells.map((cell) => cell.value);
    const value = reduced(values, columns.find((column) => column.query === query + 1)?.reduce);
    return cells[0] && { ...cells[0], value, color: readingColor(value, cells[0].format ?? {}) };
  };
  return [...groups.values()].map((group, key) => ({
    key,
    labels: Object.fromEntries(group.flatMap(({ labels }) => Object.entries(labels))),
    cells: queries.map((_, query) => cellOf(group, query)),
  }));
}

/** The columns that a table shows, in their order. Each has its `label` or its `query`, and a `name` that no other has. */
export function columnsOf(labels: string[], { columns = [], queries = [] }: Panel): (TableColumn & { name: string })[] {
  const placeOfLabel = (label: string) => {
    const named = columns.findIndex((one) => one.label === label);
    return named >= 0 ? named : columns.findIndex(({ pattern }) => pattern && regexOf(pattern)?.test(label));
  };
  const ofLabels = labels.map((label) => {
    const place = placeOfLabel(label);
    return { ...columns[place], label, name: columns[place]?.name || label, place };
  });
  const ofQueries = queries.map(({ legend }, index) => {
    const place = columns.findIndex(({ query }) => query === index + 1);
    const usual = legend && !legend.includes("{{") ? legend : index > 0 ? `Value ${index + 1}` : "Value";
    const name = columns[place]?.name || usual;
    return { ...columns[place], query: index + 1, name, place: place < 0 ? columns.length : place };
  });
  const shown = [...ofLabels, ...ofQueries].filter(({ hidden }) => !hidden).sort((a, b) => a.place - b.place);
  const names = distinct(shown.map(({ name }) => name));
  return shown.map(({ place: _, ...column }, at) => ({ ...column, name: names[at] ?? "" }));
}
