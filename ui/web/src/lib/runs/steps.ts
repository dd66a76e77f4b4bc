/** Steps of triggers, schedules and runs, in words. */

import type { Schemas } from "../../api/client";
import { parseSpan, spanText } from "../time";

/** Where a Fabric script or a playbook without a target acts. */
export const SCRIPT_CHOOSES = "hosts that the script chooses";

/** Where a step acts. `cluster` is that of its trigger, schedule or run. */
export function targetText(target: Schemas["Target"], cluster: string | null | undefined): string {
  if (typeof target === "string") {
    const where = cluster ?? "the alert's cluster";
    const words = {
      cluster: `all hosts of ${where}`,
      node: "the host that it is executed for",
      "last-node": "the newest host",
      "firing-node": "the host that fired",
      "other-nodes": `all hosts of ${where} except the host that fired`,
    };
    return words[target];
  }
  if ("node" in target) {
    return target.node;
  }
  const { labels } = target;
  const nodes = target.nodes?.includes("*") ? [] : (target.nodes ?? []);
  const parts = [
    labels || nodes.length > 0 ? "hosts" : "all hosts",
    target.cluster && `of ${target.cluster}`,
    nodes.length > 0 && `named ${nodes.join(" or ")}`,
    labels && `with ${labels}`,
  ];
  return parts.filter(Boolean).join(" ");
}

/** The values for the parameters of an action: `version=1.4`. Those that are not given have their defaults. */
export function valuesOf(
  given: Record<string, Schemas["Argument"]> = {},
  parameters: readonly Schemas["Parameter"][] = [],
): string[] {
  const defaults = parameters
    .filter((one) => !Object.hasOwn(given, one.name) && typeof one.default === "string")
    .map((one) => `${one.name}=${one.secret ? "(secret)" : one.default} (default)`);
  const values = Object.entries(given).map(([name, value]) => `${name}=${argumentText(value)}`);
  return [...values, ...defaults];
}

/** A value, or what stands in for a secret. */
export function argumentText(value: Schemas["Argument"]): string {
  return typeof value === "string" ? value : "secret" in value ? `{secret: ${value.secret}}` : "(secret)";
}

/** The values that a form can show again: all but the secrets. */
export function typedValues(given: Record<string, Schemas["Argument"]> = {}): Record<string, string> {
  return Object.fromEntries(
    Object.entries(given).filter((pair): pair is [string, string] => typeof pair[1] === "string"),
  );
}

/** A text of a step or an action, or the file or secret that holds it. */
export function textOf(text: Schemas["Text"]): string {
  return typeof text === "string" ? text : "file" in text ? `{file: ${text.file}}` : `{secret: ${text.secret}}`;
}

/** The first line of a step as it is written. For drafts, and until the peer's title is read. */
export function firstLine({ action, script, verify, reboot }: Partial<Schemas["Step"]>): string {
  return action || (reboot ? "reboot" : ((verify || textOf(script ?? "")).trim().split("\n")[0] ?? ""));
}

/** After which results a step runs; `null` for the usual case. */
export function whenText(when: Schemas["When"] | undefined): string | null {
  const words = {
    succeeded: null,
    failed: "only after a failure",
    always: "also after a failure",
    cancelled: "only after a cancel",
    finally: "also after a failure or a cancel",
    firing: "only if the alert still fires",
  };
  return words[when ?? "succeeded"];
}

/** All that a step of a trigger or a schedule says besides its action and its target. */
export function optionsOf(step: Schemas["Step"]): string[] {
  const attempts = step.retry?.attempts ?? 1;
  const options = [
    ...valuesOf(step.with),
    step.evidence && "only looks",
    step.sudo && `as ${step.sudo === true ? "root" : step.sudo}`,
    step.for && `for ${spanText(parseSpan(step.for) ?? 0)}`,
    step.strict && "fails at the first bad reading",
    step.requests && `waits for ${step.requests}`,
    step.runs && STEP_RUNS[step.runs],
    step.result && `its output becomes ${step.secret ? "the secret " : ""}$${step.result}`,
    whenText(step.when),
    step.repairs && "repairs its host",
    step.hosts === "changed" && "on all hosts that the run has changed",
    step.approve && `needs the approval of an ${step.approve_role ?? "operator"}`,
    step.timeout && `timeout ${spanText(parseSpan(step.timeout) ?? 0)}`,
    attempts > 1 && `up to ${attempts} attempts`,
    step.on_failure === "continue" && "may fail",
    step.on_rollback && `a rollback ${step.on_rollback === "skip" ? "skips" : "repeats"} it`,
  ];
  return options.filter((option) => typeof option === "string");
}

export const STEP_RUNS = { "in-batches": "in the batches", once: "once, on all its hosts" };

/** Who decided about a step of a run, or who will have to; `null` if it needs no approval. */
export function approvalText({ approval, state }: Schemas["RunStep"]): string | null {
  if (approval?.by) {
    return `${approval.approved ? "approved" : "rejected"} by ${approval.by.split("/").pop()}`;
  }
  return approval && state === "waiting" ? `needs the approval of an ${approval.role}` : null;
}

/** The secrets that a person typed for a run. They are erased at its end, so they are needed again to repeat it. */
export function typedSecrets({ steps }: Schemas["Run"]): string[] {
  const given = steps.flatMap((step) => Object.entries(step.with ?? {}));
  return [...new Set(given.filter(([, value]) => typeof value === "object" && "set" in value).map(([name]) => name))];
}

/** What a parameter is for, and which values it takes. */
export function parameterText(parameter: Schemas["Parameter"]): string {
  const { description, required, secret, choices = [], default: fallback } = parameter;
  const parts = [
    description,
    choices.length > 0 && `one of ${choices.join(", ")}`,
    fallback ? `default: ${secret ? "(secret)" : fallback}` : required ? "required" : "optional",
    secret && "secret",
  ];
  return parts.filter(Boolean).join(" · ");
}
