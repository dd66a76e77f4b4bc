/** Turns the form "Add a website" into a probe. Built-in triggers alert on each probe, so it needs no trigger of its own. */

import type { Schemas } from "../../api/client";
import { takeName } from "./plan";

export interface WebsiteForm {
  url: string;
  /** Empty: it is made from the URL. */
  name: string;
  cluster: string;
}

const SCHEME = /^[a-z]+:\/\//i;

/** `taken` are the names of all counters. */
export function probeOf(form: WebsiteForm, taken: readonly string[]) {
  const typed = form.url.trim();
  const url = SCHEME.test(typed) ? typed : `https://${typed}`;
  // The path and the query may be secret, so only the host is part of the name.
  const host = url
    .replace(SCHEME, "")
    .replace(/[/?#].*/, "")
    .replace(/.*@/, "");
  const name = form.name.trim() || takeName(host, new Set(taken));
  return { name, type: "scrape", url, probe: true, interval: "1m", clusters: [form.cluster] };
}

/** A probe that fails is still a reading, so only its sample tells whether the site has answered. */
export function hasAnswered({ samples }: Pick<Schemas["CounterTrial"], "samples">): boolean {
  return samples.some(({ series, value }) => series.startsWith("probe_success{") && value === "1");
}
