/** What it means to repeat a run. */

import type { Schemas } from "../../api/client";
import { DELETED } from "../fleet/scaling";
import { listText, plural } from "../graphs/value";
import { doneText } from "./runs";
import { WIDE } from "./target";

type Run = Schemas["Run"];
type Step = Schemas["RunStep"];

const CHANGES_HOSTS = new Set(["add-node", "deploy-node", "remove-node"]);
const WITHOUT_HOST = new Set(["pause", "webhook", "email"]);

/** Whether a step failed on a host, or was stopped between its hosts. */
function isUnfinished({ type, failed, not_begun: notBegun, tasks }: Step): boolean {
  return !WITHOUT_HOST.has(type) && (failed > 0 || (notBegun > 0 && notBegun < tasks.length));
}

/** Whether a run has failed hosts, and the API would repeat it on them alone. */
export function canRepeatFailed({ state, steps }: Run): boolean {
  const isRefused = steps.some(
    ({ type, when, tasks }) =>
      CHANGES_HOSTS.has(type) || ((when === "failed" || when === "cancelled") && tasks.length > 0),
  );
  const hasSeveral = steps.flatMap(({ tasks }) => tasks).length > 1;
  return state !== "succeeded" && !isRefused && hasSeveral && steps.some(isUnfinished);
}

/** On how many hosts the unfinished steps of a run are repeated, and what else runs. */
export function failedPartTexts({ steps }: Run): string[] {
  const texts = steps.filter(isUnfinished).map((step) => {
    const { type, failed, not_begun: notBegun, when, details } = step;
    if (
      type === "ansible" ||
      (type === "fabric" && step.tasks.length === 1) ||
      when === "always" ||
      when === "finally" ||
      details?.result
    ) {
      return `${doneText(step)} runs again on all its hosts.`;
    }
    const parts =
      notBegun === 0
        ? ""
        : failed === 0
          ? " where it had not begun"
          : `: ${failed} where it failed and ${notBegun} where it had not begun`;
    return `${doneText(step)} runs on ${plural(failed + notBegun, "host")}${parts}.`;
  });
  const others =
    "Three kinds of steps run on all their hosts: steps that were not reached, clean-up steps, and steps that pass on a result.";
  return steps.length > 1 ? [...texts, others] : texts;
}

/** Warns that a repetition may do the work of lost tasks twice; `null` if none was lost. */
export function lostText(tasks: readonly Pick<Schemas["Task"], "state" | "node">[]): string | null {
  const lost = tasks.filter(({ state }) => state === "lost");
  const hosts = [...new Set(lost.flatMap(({ node }) => node ?? []))];
  if (lost.length === 0) {
    return null;
  }
  const who =
    hosts.length > 0
      ? `${plural(hosts.length, "host")} may have run it already: ${listText(hosts)}`
      : "It may have run already";
  return `${who}. The result was lost, so check first if running it twice could do harm.`;
}

/** The names of a run's actions that have been changed since it was created. */
export function changedActions(
  { steps, created }: Run,
  actions: readonly { name: string; updated?: string }[],
): string[] {
  return actions
    .filter(
      ({ name, updated = "" }) =>
        steps.some(({ action }) => action === name) && Date.parse(updated) > Date.parse(created),
    )
    .map(({ name }) => name);
}

/** Why a whole run is repeated only after a question. */
export function riskTexts({ steps }: Run): string[] {
  const has = (...types: string[]) => steps.some(({ type }) => types.includes(type));
  const most = Math.max(0, ...steps.map(({ tasks }) => tasks.length));
  return [
    has("add-node", "deploy-node") && "This adds another host.",
    has("remove-node") && `This removes a host again. ${DELETED}`,
    most >= WIDE && `This run had ${plural(steps.flatMap(({ tasks }) => tasks).length, "task")}.`,
  ].filter((text) => text !== false);
}
