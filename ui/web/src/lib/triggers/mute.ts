/** The maintenance windows that the Mute button and `rscaler mute` make. */

import { sha256 } from "@noble/hashes/sha2";
import { bytesToHex } from "@noble/hashes/utils";
import type { Labelled, Window } from "./maintenance";

/** What is muted: the field of a window that names it, and its value. */
export interface Scope {
  field: "trigger" | "cluster" | "node" | "node_labels" | "alert_labels";
  value: string;
  /** The incident whose selector `value` is. */
  incident?: number;
}

const NAME = /^[a-z0-9._-]{1,63}$/;
/** A window begins this much earlier, because the clock of the control plane may be behind. */
const EARLY_MS = 60_000;

/** The name that `rscaler mute` gives the window, so that `rscaler unmute` finds it. */
export function muteName({ field, value, incident }: Scope): string {
  if (incident !== undefined) {
    return `mute-incident-${incident}`;
  }
  const plain = `mute-${field.replace(/^(node|alert)_/, "")}-${value}`;
  return NAME.test(plain) ? plain : `mute-${bytesToHex(sha256(plain)).slice(0, 12)}`;
}

/** What is muted, for a title. */
export function mutedText({ value, incident }: Scope): string {
  return incident === undefined ? value : `incident ${incident}`;
}

export function muteWindow(scope: Scope, now: number, to: number): Window {
  const from = new Date(now - EARLY_MS).toISOString();
  return { name: muteName(scope), [scope.field]: scope.value, from, to: new Date(to).toISOString() };
}

/** The filter of the list of hosts as a selector; `null` unless each of its words is a whole label, and some host has them all. */
export function selectorIn(typed: string, nodes: readonly Labelled[]): string | null {
  const words = typed.split(/\s+/).filter(Boolean);
  const hasAll = ({ labels = {} }: Labelled) =>
    words.every((word) => Object.entries(labels).some(([key, value]) => word === `${key}=${value}`));
  return words.length > 0 && !/,|=~/.test(typed) && nodes.some(hasAll) ? words.join(",") : null;
}

/** The selector of one alert. Labels that a selector can't express are left out, so it may fit others too. */
export function selectorOf(labels: Record<string, string>): string {
  return Object.entries(labels)
    .filter(([, value]) => /^[^,=!~][^,\n]*$/.test(value) && value === value.trim())
    .map((pair) => pair.join("="))
    .join(",");
}
