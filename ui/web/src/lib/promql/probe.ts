/** The counter and the PromQL with which a form checks that a URL answers on each host. */

import type { Schemas } from "../../api/client";
import { isReadOn } from "../fleet/fleet";
import { freeName } from "../triggers/names";
import { matcher, selector } from "./quote";

/** Such an address is the host's own, so the probe has to go through the host's SSH connection. */
const LOOPBACK = /^\w+:\/\/(localhost|127\.[\d.]+|\[::1\])([:/?#]|$)/i;

/** What is wrong with the URL of a probe. One that is the same for all hosts could not tell them apart. */
export function urlError(url: string): string | undefined {
  return LOOPBACK.test(url) || /^\w+:\/\/.*\{host\}/.test(url)
    ? undefined
    : "Write a URL with localhost or {host}, such as http://localhost:8080/health, so that each host is checked.";
}

/** The counter that probes `url` on the hosts of `cluster`. Unless it `isStored`, it has yet to be created. */
export function probeFor(url: string, cluster: string, counters: readonly Schemas["Counter"][]) {
  const via = LOOPBACK.test(url) && !url.includes("{host}") ? "ssh" : undefined;
  const stored = counters.find(
    (one) =>
      one.type === "scrape" &&
      one.probe &&
      one.url === url &&
      (one.via === "ssh") === Boolean(via) &&
      isReadOn(one, cluster),
  );
  const name =
    stored?.name ??
    freeName(
      `${cluster}_answers`,
      counters.map((one) => one.name),
      "_",
    );
  return { counter: { name, type: "scrape", probe: true, url, via, clusters: [cluster] }, isStored: Boolean(stored) };
}

/** PromQL for the hosts on which the probe of this counter succeeds. */
export function probeCondition(counter: string): string {
  return `${selector("probe_success", [matcher("job", [counter])])} == 1`;
}
