/** What people mean by "CPU" or "Memory", as PromQL. The formulas are those of the peers: see `generate.js`. */

export { NAMED } from "../../../generated/measures";

export interface Measure {
  title: string;
  unit: string;
  /** For the alerts of a trigger. */
  summary: string;
  formula: string;
  /** Those that tell the parts of a host apart. The formula of a pack has chosen its labels itself. */
  labels?: string;
  pack?: string;
}

export const ALL_HOSTS = 'node!=""';

/** With all labels of its series. `hosts` are the matchers that choose the hosts. */
export function formulaOf({ formula }: Measure, hosts: string): string {
  return hosts ? formula.replaceAll("$hosts", () => hosts) : formula.replace(/\{\$hosts\}|\$hosts, /g, "");
}

/** One series for each host or part of it, even if two counters read it. With other labels `by`, it is the highest of each group. */
export function measured(measure: Measure, hosts: string, by?: string): string {
  const labels = by ?? ["cluster, node", measure.labels].filter(Boolean).join(", ");
  return measure.pack ? formulaOf(measure, hosts) : `max by (${labels}) (${formulaOf(measure, hosts)})`;
}

/** One series for each host, with the rate between its last two readings in place of a mean. */
export function latest(measure: Measure, hosts: string, window = "3m"): string {
  const formula = measure.formula.replaceAll("rate(", "irate(").replaceAll("$__rate_interval", window);
  return measured({ ...measure, formula }, hosts, "cluster, node");
}
