/** What a silent host used when it was last read. */

import type { Series } from "../promql/answer";
import { latest, NAMED } from "../promql/measures";
import { matcher } from "../promql/quote";

export const USAGES = [NAMED.cpu, NAMED.memory, NAMED.disk];

export interface LastReading {
  /** In ms. */
  at: number;
  /** One for each of `USAGES`. */
  percents: (number | undefined)[];
}

function memoryOf(node: string): string {
  return `node_memory_MemTotal_bytes{${matcher("node", [node])}}`;
}

/** When a host was last read within a day, in seconds. */
export function lastReadingQuery(node: string): string {
  return `max(max_over_time(timestamp(${memoryOf(node)})[1d:10s]))`;
}

/** The end of the last hour in which a host was read within 30 days, in seconds. */
function lastHourQuery(node: string): string {
  return `max(max_over_time(timestamp(count_over_time(${memoryOf(node)}[1h]))[30d:1h]))`;
}

function usagesQuery(node: string): string {
  const host = matcher("node", [node]);
  return USAGES.map((one) => `label_replace(${latest(one, host, "15m")}, "usage", "${one.title}", "", "")`).join(
    " or ",
  );
}

/** `null` if there is none within 30 days. `evaluate` gives the result of an expression at a time in ms. */
export async function findLastReading(
  node: string,
  now: number,
  evaluate: (expr: string, at: number) => Promise<Series[]>,
): Promise<LastReading | null> {
  const timeOf = async (expr: string, at: number) => {
    const [found] = await evaluate(expr, at);
    return Math.round(1000 * (found?.points[0]?.[1] ?? 0));
  };
  let at = await timeOf(lastReadingQuery(node), now);
  if (!at) {
    const hour = await timeOf(lastHourQuery(node), now);
    at = hour && (await timeOf(lastReadingQuery(node), hour));
  }
  if (!at) {
    return null;
  }
  const series = await evaluate(usagesQuery(node), at);
  const values = new Map(series.map(({ labels, points }) => [labels["usage"], points[0]?.[1]]));
  const percents = USAGES.map(({ title }) => values.get(title));
  return { at, percents: percents.map((value) => (Number.isFinite(value) ? value : undefined)) };
}
