import type { Schemas } from "../../api/client";

type Counter = Schemas["Counter"];

/** Whether a counter is read on the hosts of a cluster. */
export function isReadOn({ clusters }: Counter, cluster: string): boolean {
  return clusters.includes(cluster) || clusters.includes("*");
}

/** The types of counter that bring many metrics with labels. Only PromQL reads those. */
export const LABELLED: readonly string[] = ["linux", "jvm", "scrape", "remote-write", "peers", "record"];

/** Whether a counter has plain series, which can be drawn, and which triggers and scaling rules can read. */
export function isPlain(counter: Counter): boolean {
  return !LABELLED.includes(counter.type) && !(counter.type === "ssh" && counter.parse === "metrics");
}

/** The units of counters, by their names. */
export function unitsOf(counters: Counter[]): Record<string, string> {
  return Object.fromEntries(counters.map((one) => [one.name, one.unit ?? ""]));
}
