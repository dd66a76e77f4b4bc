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

/**
 * The counter that shows how busy a cluster is: the one that is `chosen`, or one in units of `load`, or the one that its first
 * trigger watches.
 */
export function mainCounter(cluster: string, counters: Counter[], triggers: Schemas["Trigger"][], chosen?: string) {
  const own = counters.filter((one) => isPlain(one) && isReadOn(one, cluster));
  const watched = triggers.find((one) => one.cluster === cluster)?.when?.[0]?.counter;
  const named = (name?: string) => own.find((one) => one.name === name);
  return named(chosen) ?? own.find((one) => one.unit === "load") ?? named(watched) ?? own[0];
}

/** The units of counters, by their names. */
export function unitsOf(counters: Counter[]): Record<string, string> {
  return Object.fromEntries(counters.map((one) => [one.name, one.unit ?? ""]));
}
