/** What uses the most CPU and memory of one host. */

import type { Series } from "../../promql/answer";
import { formulaOf, NAMED } from "../../promql/measures";
import { matcher } from "../../promql/quote";
import { whileRead } from "./linux";
import { meanRate } from "./panels";

export type Resource = "CPU" | "memory";

const SHOWN = 5;

/** A series that has no end marker, as after the loss of a peer, would otherwise live on for five minutes. */
function recent(selector: string): string {
  return `(${selector} and present_over_time(${selector}[$__rate_interval]))`;
}

/**
 * The largest programs, the largest units and containers, the percentage `used`, and one series without labels for all that
 * the host has. CPU is in processors, as a mean over the same window as in its graph.
 * Nothing is found if the host was not read.
 */
export function largestQuery(node: string, resource: Resource): string {
  const host = matcher("node", [node]);
  const memory = `node_memory_MemTotal_bytes{${host}}`;
  // A program has samples only while it is among the largest, so its own mean would be too high.
  const readings = `count_over_time(${memory}[$__rate_interval])`;
  const [programs, groups, total] =
    resource === "CPU"
      ? [
          `sum_over_time(node_program_cpu_cores{${host}}[$__rate_interval]) / on (job, instance, cluster) group_left () ${readings}`,
          whileRead(meanRate(`node_cgroup_cpu_seconds_total{${host}}`), host),
          `max(${formulaOf(NAMED.processors, host)})`,
        ]
      : [recent(`node_program_memory_bytes{${host}}`), recent(`node_cgroup_memory_bytes{${host}}`), `max(${memory})`];
  const top = (by: string, values: string) => `topk(${SHOWN}, max by (${by}) (${values}))`;
  const used = `label_replace(max(${formulaOf(resource === "CPU" ? NAMED.cpu : NAMED.memory, host)}), "used", "%", "", "")`;
  return `(${top("program", programs)} or ${top("kind, name", groups)} or ${used} or ${total}) and on () ${recent(memory)}`;
}

export interface Consumer {
  name: string;
  isContainer: boolean;
  value: number;
  /** Of all that the host has, from 0 to 1. */
  share: number;
}

/** The answer to `largestQuery`, the largest first; `null` if the host was not read. */
export function largestOf(series: readonly Series[]): { programs: Consumer[]; groups: Consumer[] } | null {
  const total = series.find(({ labels }) => Object.keys(labels).length === 0)?.points[0]?.[1];
  if (!total) {
    return null;
  }
  const named = (label: string) =>
    series
      .flatMap(({ labels, points }) => {
        const name = labels[label];
        const value = points[0]?.[1] ?? 0;
        return name ? { name, isContainer: labels["kind"] === "container", value, share: value / total } : [];
      })
      .sort((a, b) => b.value - a.value);
  const programs = named("program");
  const share = programs.reduce((rest, one) => rest - one.share, (named("used")[0]?.value ?? 0) / 100);
  // Memory that programs share counts for each of them, so nothing may be left.
  if (programs.length > 0 && share > 0) {
    programs.push({ name: "all other", isContainer: false, value: share * total, share });
  }
  return { programs, groups: named("name") };
}
