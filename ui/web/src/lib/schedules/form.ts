/** The form of a schedule: its defaults, and the mistakes that can be found without the API. */

import type { Schemas } from "../../api/client";
import { needsEach } from "../forms/fab";
import { toPointer } from "../forms/pointer";

type Action = Schemas["Action"];
export type Step = Partial<Schemas["Step"]>;
export type Draft = Partial<Omit<Schemas["Schedule"], "steps">> & { steps?: Step[] };

const WITHOUT_HOST = new Set(["pause", "webhook", "email", "sync-project", "add-node"]);

export function needsHost(action: Action | undefined): boolean {
  return action !== undefined && !WITHOUT_HOST.has(action.type);
}

/** Whether an action can do without a target, because its script chooses the hosts. */
export function choosesHosts(action: Action | undefined): boolean {
  return (action?.type === "ansible" || (action?.type === "fabric" && action.fab !== "each")) && !needsEach(action);
}

export type StepKind = "script" | "verify" | "reboot" | "action";

/** What a step does. A new one is a script. */
export function kindOf(step: Step): StepKind {
  return (["action", "verify", "reboot"] as const).find((kind) => (step[kind] ?? null) !== null) ?? "script";
}

/** The fields that steps of only some kinds have. */
export const FIELDS_OF: Record<StepKind, readonly string[]> = {
  script: ["script", "sudo", "with", "result", "secret"],
  verify: ["verify", "for", "strict", "requests"],
  reboot: ["reboot"],
  action: ["action", "with", "result", "secret"],
};

export const NOT_OF_EVIDENCE = /^(when$|hosts$|repairs$|approve|retry$|on_failure$)/;

/** The step with which each kind begins. */
export const NEW_STEP: Record<StepKind, Step> = {
  script: { script: "" },
  verify: { verify: "" },
  reboot: { reboot: true },
  action: { action: "" },
};

/** The same in a job. A check after a trigger's repair is not strict, because it has to wait for the recovery. */
export const NEW_STEP_OF_JOB: Record<StepKind, Step> = { ...NEW_STEP, verify: { verify: "", strict: true } };

/** A step in two parts: the fields of its kind, and those that all kinds have. */
export function splitByKind(step: Step): { own: Step; common: Step } {
  const part = (isOwn: boolean) =>
    Object.fromEntries(Object.entries(step).filter(([name]) => FIELDS_OF[kindOf(step)].includes(name) === isOwn));
  return { own: part(true), common: part(false) };
}

/** A step that collects evidence. It runs on the host that fired, at every firing, once, and without an approval. */
export function asEvidence(step: Step): Step {
  const kept = Object.entries(step).filter(([name]) => !NOT_OF_EVIDENCE.test(name));
  return { ...Object.fromEntries(kept), evidence: true, target: "firing-node" };
}

/** The name of the variable in which later steps get the output of a step. */
export function resultOf(step: Step, actions: readonly Action[]): string | undefined {
  return step.result ?? actions.find(({ name }) => name === step.action)?.result ?? undefined;
}

/** The script of a step, or of the command that it names. Empty if it has none, or if a file holds it. */
export function scriptOf(step: Step, actions: readonly Action[]): string {
  const action = actions.find(({ name }) => name === step.action);
  const script = action?.type === "command" ? action.script : step.script;
  return typeof script === "string" ? script : "";
}

export function needsCluster({ target }: Step): boolean {
  return target === "cluster" || target === "last-node" || /\$\{cluster\./.test(JSON.stringify(target ?? ""));
}

/** Whether only a start of its job can tell the hosts of a target. */
export function hasVariables(target: Step["target"]): boolean {
  return /\$[{\w]/.test(JSON.stringify(target ?? ""));
}

/** Whether a selector stays in the cluster of its run, because it names neither a cluster, nor each host, nor all clusters. */
export function isConfined(target: Step["target"]): boolean {
  const { cluster, nodes = [] } = (target ?? {}) as { cluster?: string; nodes?: string[] };
  const names = [nodes].flat().filter((name) => !String(name).startsWith("!"));
  const isExplicit = names.some((name) => /^\*($|\/)/.test(name)) || (names.length > 0 && !/[*?]/.test(names.join()));
  return !cluster && !isExplicit;
}

/** The steps of a draft. One that was typed as YAML may have anything in their place. */
export function stepsOf({ steps }: Pick<Draft, "steps">): Step[] {
  return Array.isArray(steps) ? steps.map((step) => (step && typeof step === "object" ? step : {})) : [];
}

/** The parameters of an action, with those of the actions in its own steps. */
export function parametersOf(name: string | null | undefined, actions: readonly Action[]): Schemas["Parameter"][] {
  const action = actions.find((one) => one.name === name);
  const inner = action && "steps" in action ? (action.steps ?? []) : [];
  const all = [action, ...inner.map((step) => actions.find((one) => one.name === step.action))].flatMap(
    (one) => one?.parameters ?? [],
  );
  return all.filter((one, at) => all.findIndex((other) => other.name === one.name) === at);
}

/**
 * Gives the first step that lacks hosts those of the step before it, or the `usual` ones. The cluster is filled in only if there is
 * no other. A script that can choose its hosts lacks none, unless it was just put into the step at `fresh`. `null` if no step lacks
 * hosts.
 */
export function withTarget(
  draft: Draft,
  actions: readonly Action[],
  clusters: readonly string[],
  usual: Schemas["Target"] = "cluster",
  fresh: number | null = null,
): Draft | null {
  const steps = stepsOf(draft);
  const at = steps.findIndex((step, index) => {
    const action = actions.find(({ name }) => name === step.action);
    const isInline = Boolean(step.script || step.verify || step.reboot);
    return !step.target && (isInline || (needsHost(action) && (index === fresh || !choosesHosts(action))));
  });
  if (at < 0) {
    return null;
  }
  const target = steps.slice(0, at).findLast((step) => step.target)?.target ?? usual;
  const cluster = !draft.cluster && needsCluster({ target }) && clusters.length === 1 && clusters[0];
  return { ...draft, ...(cluster && { cluster }), steps: steps.with(at, { ...steps[at], target }) };
}

/** Which of the choices for “Runs on” a target is. */
export function choiceOf(target: Step["target"]): string {
  if (!target || typeof target !== "object") {
    return target ?? "none";
  }
  return "node" in target ? "host" : JSON.stringify(target) === '{"nodes":["*"]}' ? "all" : "selector";
}

/** What is wrong, by JSON pointer, besides empty fields that the schema requires. `actions` is `undefined` until they are read. */
export function mistakesIn(draft: Draft, actions: readonly Action[] | undefined): Map<string, string> {
  const found = new Map<string, string>();
  const steps = stepsOf(draft);
  if (draft.name && !/^[a-z0-9][a-z0-9._-]{0,62}$/.test(draft.name)) {
    found.set("/name", "Use up to 63 lower-case letters, digits, `-`, `_` and `.`, such as `nightly-backup`.");
  }
  if (!draft.cron && !draft.every) {
    found.set(draft.every === "" ? "/every" : "/cron", "Say when it runs.");
  }
  if (!draft.cluster && steps.some(needsCluster)) {
    found.set("/cluster", "Choose the cluster.");
  }
  return new Map([...found, ...mistakesInSteps(draft, actions)]);
}

/** The same for the steps alone. `passed` are the parameters of their job, which reach the actions. */
export function mistakesInSteps(
  draft: Draft,
  actions: readonly Action[] | undefined,
  passed?: readonly string[],
): Map<string, string> {
  const found = new Map<string, string>();
  const results: (string | undefined)[] = [];
  for (const [at, step] of stepsOf(draft).entries()) {
    const { action, target, with: given = {} } = step;
    if (!step[kindOf(step)]) {
      found.set(`/steps/${at}/${kindOf(step)}`, "This field is required.");
    }
    if (action && actions && !actions.some(({ name }) => name === action)) {
      found.set(`/steps/${at}/action`, `There is no action \`${action}\`.`);
    }
    if (JSON.stringify(target) === "{}") {
      found.set(`/steps/${at}/target`, "Enter a cluster, labels or names.");
    }
    for (const { name, required, default: fallback } of parametersOf(action, actions ?? [])) {
      const isGiven = Object.hasOwn(given ?? {}, name) || passed?.includes(name) || results.includes(name);
      if (required && typeof fallback !== "string" && !isGiven) {
        found.set(
          toPointer(["steps", at, "with", name]),
          passed ? "Enter a value, or let the job ask for it." : "This field is required.",
        );
      }
    }
    results.push(resultOf(step, actions ?? []));
  }
  return found;
}
