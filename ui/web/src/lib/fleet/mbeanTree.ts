/** The MBeans of a JVM by their domains, and what a search leaves of them. */

import type { Schemas } from "../../api/client";
import { searchWords } from "../navigation/find";

type Mbean = Schemas["Mbean"];

export interface Domain {
  name: string;
  mbeans: Mbean[];
  /** How many it has in all. Those that are not in `mbeans` are read when somebody asks for more. */
  count: number;
}

/** Whether somebody searches by a pattern of object names, such as `java.lang:*`, which only the JVM can answer. */
export function isPattern(search: string): boolean {
  return /^[^:]*:.+/.test(search.trim());
}

/** The MBeans that have each of the typed words in their name, an attribute or an operation. */
export function withWords(domains: readonly Domain[], typed: string): Domain[] {
  const words = searchWords(typed);
  if (words.length === 0) {
    return [...domains];
  }
  const fits = ({ name, attributes, operations }: Mbean) => {
    const members = [...attributes, ...operations].map((member) => member.name);
    const all = [name, ...members].join(" ").toLowerCase();
    return words.every((word) => all.includes(word));
  };
  return domains
    .map((domain) => {
      const mbeans = domain.mbeans.filter(fits);
      return { ...domain, mbeans, count: mbeans.length };
    })
    .filter((domain) => domain.mbeans.length > 0);
}

/** The result of a search: what the page has read already, and what the JVM found in addition. */
export function searched(domains: readonly Domain[], search: string, found: readonly Mbean[]): Domain[] {
  const known = isPattern(search) ? [] : withWords(domains, search);
  if (search.trim() === "") {
    return known;
  }
  const all = new Map(known.map((domain) => [domain.name, { ...domain, mbeans: [...domain.mbeans] }]));
  for (const mbean of found) {
    const domain = all.get(mbean.domain) ?? { name: mbean.domain, mbeans: [], count: 0 };
    if (!domain.mbeans.some((one) => one.name === mbean.name)) {
      domain.mbeans.push(mbean);
      domain.count += 1;
    }
    all.set(mbean.domain, domain);
  }
  return [...all.values()];
}
