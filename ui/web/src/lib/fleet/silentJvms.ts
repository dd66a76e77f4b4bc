/** Finds the JVMs that can't be read at all, so that each is named once, and not once for each of its counters. */

import type { Schemas } from "../../api/client";

type Check = Schemas["Check"];

export interface SilentJvm {
  node: string;
  jvm: string;
  /** What follows its name in a sentence. */
  verdict: string;
  reason: string;
}

/** How a peer begins its words about each JVM of a host. */
const PART = /^jvm `([^`]+)`( does not answer)?: (.*)$/s;
const SILENT = "does not answer";

/** These failures may also be those of one attribute. They count for the JVM if several counters have them. */
const VERDICTS: Record<string, string> = {
  "timed-out": SILENT,
  "jvm-authentication": "refuses the log-in",
  "no-java": "can't be read",
};

function partsOf({ node, failure }: Check) {
  return (failure?.detail ?? "").split(/; (?=jvm `)/).map((text) => {
    const [, jvm = "", isSilent, reason = ""] = PART.exec(text) ?? [];
    const verdict = jvm && (isSilent ? SILENT : VERDICTS[failure?.code ?? ""]);
    return { key: `${node}/${jvm}`, isSure: Boolean(isSilent), found: verdict ? { node, jvm, verdict, reason } : null };
  });
}

/** `others` are the readings that have a further cause. */
export function silentJvms(checks: readonly Check[]): { silent: SilentJvm[]; others: Check[] } {
  const read = checks.map((check) => ({ check, parts: partsOf(check) }));
  const suspected = new Set<string>();
  const silent = new Map<string, SilentJvm>();
  for (const { key, isSure, found } of read.flatMap(({ parts }) => parts)) {
    if (found && !silent.has(key) && (isSure || suspected.has(key))) {
      silent.set(key, found);
    } else if (found) {
      suspected.add(key);
    }
  }
  const others = read.filter(({ parts }) => parts.some(({ key }) => !silent.has(key)));
  return { silent: [...silent.values()], others: others.map(({ check }) => check) };
}
