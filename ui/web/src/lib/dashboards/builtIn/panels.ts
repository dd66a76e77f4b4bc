/** Short ways to write the panels of the built-in dashboards. */

import { freePlace } from "../layout";
import type { Box, Panel, Row, Threshold } from "../types";

/** One expression, or several by their legends. */
type Queries = string | Record<string, string>;

function maker(type: Panel["type"], w: number, h: number) {
  return (title: string, unit: string, queries: Queries, more: Partial<Panel> = {}): Panel => ({
    type,
    title,
    at: { x: 0, y: 0, w, h },
    queries: Object.entries(typeof queries === "string" ? { "": queries } : queries).map(([legend, expr]) => ({
      expr,
      ...(legend && { legend }),
      ...(type !== "graph" && { instant: true }),
    })),
    ...(unit && { unit }),
    ...more,
  });
}

export const graph = maker("graph", 12, 7);
export const number = maker("number", 4, 2);
export const bars = maker("bars", 8, 8);

/** A row whose panels follow each other from left to right. */
export function row(head: Omit<Row, "panels">, panels: Panel[]): Row {
  const taken: Box[] = [];
  for (const { at } of panels) {
    taken.push(freePlace(taken, at?.w ?? 0, at?.h ?? 0));
  }
  return { ...head, panels: panels.map((panel, index) => ({ ...panel, at: taken[index] })) };
}

/** PromQL's own rate. It is too low while a series is younger than the window, and goes on for a window after its end. */
export function meanRate(selector: string): string {
  return `rate(${selector}[$__rate_interval])`;
}

/** A rate that is true from the second sample of a series on, and ends with the series. */
export function rate(selector: string): string {
  const ofOldSeries = `${meanRate(selector)} and ${selector} offset $__rate_interval`;
  return `((${ofOldSeries} or irate(${selector}[$__rate_interval])) and ${selector})`;
}

const FULL: Threshold[] = [{ color: "green" }, { from: 80, color: "orange" }, { from: 90, color: "red" }];

export const PERCENT = { min: 0, max: 100, decimals: 1 };
export const HOW_FULL = { ...PERCENT, decimals: 0, thresholds: FULL };
export const NONE_IS_GOOD: Partial<Panel> = { thresholds: [{ color: "green" }, { from: 1, color: "red" }] };
