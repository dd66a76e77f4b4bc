/** Scaling of clusters in words. */

import type { Schemas } from "../../api/client";
import { exactText, plural } from "../graphs/value";
import { parseSpan, spanText } from "../time";
import type { Threshold } from "../triggers/triggers";

export type Scaling = Schemas["ClusterScaling"];
export type Machine = Schemas["Machine"];
type Stage = Schemas["MachineStage"];
type Rule = Schemas["ScalingRule"];

/** A rule that reads a ready measure, a counter or an expression. */
export type Measuring = Extract<Rule, { type: "target" | "step" }>;
export type Measure = NonNullable<Measuring["measure"]>;

export const MEASURES: Record<Measure, { text: string; unit: string }> = {
  cpu: { text: "CPU", unit: "%" },
  memory: { text: "memory", unit: "%" },
  load: { text: "load", unit: "" },
  requests: { text: "requests", unit: "/s" },
  errors: { text: "errors", unit: "%" },
  latency: { text: "latency", unit: "s" },
  pool: { text: "connection pool", unit: "%" },
};

/** The measures that any host can have. The others need the pack `spring-boot`. */
export const MEASURES_OF_LINUX: Measure[] = ["cpu", "memory", "load"];

export function isMeasuring(rule: Rule): rule is Measuring {
  return rule.type === "target" || rule.type === "step";
}

/** The unit of what a rule measures. `units` has those of the counters. */
export function unitOf({ measure, counter }: Measuring, units: Record<string, string>): string {
  return (measure ? MEASURES[measure]?.unit : units[counter ?? ""]) ?? "";
}

/** Whether the order of a machine has ended without one. It is listed until the provider has confirmed that. */
export function wasNeverMade({ stage, instance }: Machine): boolean {
  return stage === "leaving" && !instance;
}

/** What a machine waits for and for how long; `null` if it does not wait. */
export function waitingText({ waiting }: Machine, now: number): string | null {
  if (!waiting) {
    return null;
  }
  const ms = Math.max(now - Date.parse(waiting.since), 1000);
  return `Waiting for ${spanText(ms < 60_000 ? ms : ms - (ms % 60_000))}: ${waiting.reason}`;
}

/** What a new machine goes through, in order. */
const MILESTONES: [Stage, string][] = [
  ["requested", "requested"],
  ["started", "booted"],
  ["reachable", "SSH"],
  ["configured", "configured"],
  ["in-service", "in service"],
];

export interface Milestone {
  text: string;
  state: "done" | "next" | "later";
}

/** What a new machine has gone through, what is awaited now, and what comes later. */
export function milestonesOf(stage: Stage): Milestone[] {
  const last = MILESTONES.findIndex(([one]) => one === stage);
  return MILESTONES.map(([, text], at) => ({
    text,
    state: at <= last ? "done" : at === last + 1 ? "next" : "later",
  }));
}

/** Why another machine takes the place of this one; `null` if none does. */
export function replacedText({ replaced_because: reason }: Machine): string | null {
  const words: Record<Schemas["ReplaceReason"], string> = {
    unreachable: "replaced, because no peer reaches it",
    impaired: "replaced, because its provider reports a fault",
    renewed: "replaced, because all machines are renewed",
    surplus: "removed, because the machine that it should replace stays",
    unhealthy: "replaced, because it is unhealthy or about to be retired",
    interrupted: "replaced, because EC2 takes the spot instance back",
    requested: "replaced, because somebody asked for it",
    outdated: "replaced, because it could not get the release",
  };
  return reason ? words[reason] : null;
}

/** Whether a machine is being added or removed. */
export function isChanging({ stage }: Machine): boolean {
  return stage !== "in-service";
}

/** `CPU` or `avg of load1`: what a rule measures. */
export function measureText({ aggregate = "avg", measure, counter, expr, instance }: Measuring): string {
  const what = measure ? MEASURES[measure].text : `${counter ?? expr}${instance ? `{${instance}}` : ""}`;
  return measure && aggregate === "avg" ? what : `${aggregate} of ${what}`;
}

function changeText({ add, remove }: Extract<Rule, { type: "step" }>): string {
  const amount = add ?? remove ?? 0;
  return `${add ? "add" : "remove"} ${typeof amount === "number" ? plural(amount, "host") : `${amount} of the hosts`}`;
}

/** What a rule does, in a phrase. `units` has the units of the counters. */
export function ruleText(rule: Rule, units: Record<string, string> = {}): string {
  if (rule.type === "schedule") {
    const { cron, time_zone: zone = "UTC", min, max, desired } = rule;
    const set = [
      typeof min === "number" && `at least ${min}`,
      typeof max === "number" && `at most ${max}`,
      typeof desired === "number" && `${plural(desired, "host")} at first`,
    ];
    return `At \`${cron}\` (${zone}), set: ${set.filter(Boolean).join(", ")}`;
  }
  if (rule.type === "forecast") {
    const ahead = spanText(parseSpan(rule.ahead ?? "15m") ?? 0);
    return `${rule.act ? "Have" : "Recommend"} as many hosts as earlier weeks needed, ${ahead} ahead`;
  }
  const unit = unitOf(rule, units);
  if (rule.type === "target") {
    return `Keep ${measureText(rule)} near ${exactText(rule.value, unit)} on each host`;
  }
  const span = parseSpan(rule.for ?? "0s") ?? 0;
  const what = changeText(rule);
  const held = span > 0 ? ` for ${spanText(span)}` : "";
  return `${what[0]?.toUpperCase()}${what.slice(1)} while ${measureText(rule)} ${rule.op} ${exactText(rule.threshold, unit)}${held}`;
}

/** How many hosts a rule wants. */
export function wantText(
  { nodes, advice, no_data }: Omit<Schemas["RuleWant"], "rule">,
  otherwise = "no change",
): string {
  if (typeof advice === "number") {
    return `${plural(advice, "host")} (advice)`;
  }
  return no_data ? "no data" : typeof nodes === "number" ? plural(nodes, "host") : otherwise;
}

/** Why a target wants twice the hosts that its value suggests, as `raft/decide/scale.rs` decides; `null` if none does. */
export function saturationText(rules: readonly Rule[] | undefined, wants: readonly { value?: number | null }[]) {
  const isSaturated = rules?.some((rule, at) => {
    const cpu = wants[at]?.value ?? 0;
    const isCpu = rule.type === "target" && rule.measure === "cpu" && ["avg", "min"].includes(rule.aggregate ?? "avg");
    return isCpu && cpu >= 97 && cpu > rule.value;
  });
  return isSaturated ? "A CPU at 97 % or more hides how high the load is, so it counts as twice that load." : null;
}

/** What each rule wanted when a decision was made. */
export function inputsText(inputs: Schemas["RuleWant"][]): string {
  const sentences = inputs.map((input) => {
    const verb = typeof input.advice === "number" ? "advised" : input.no_data ? "had" : "wanted";
    return `the rule “${input.rule}” ${verb} ${wantText(input).replace(" (advice)", "")}`;
  });
  return sentences.join(", and ");
}

/** The first of the coming hours in which the most hosts are expected. */
export function peakOf(forecast: Scaling["forecast"]): Schemas["Forecast"] | undefined {
  const most = Math.max(...forecast.map(({ nodes }) => nodes));
  return forecast.find(({ nodes }) => nodes === most);
}

/** The first rule that measures something. Its value is shown with the size of the cluster. */
export function drivingRule(rules: readonly Rule[] = []): Measuring | undefined {
  return rules.find(isMeasuring);
}

/** The value that a rule compares with, as a line across a graph. */
export function thresholdOf(rule: Measuring, unit: string): Threshold {
  return rule.type === "target"
    ? { value: rule.value, label: `target ${exactText(rule.value, unit)}`, soft: true }
    : { value: rule.threshold, label: `${changeText(rule)} ${rule.op} ${exactText(rule.threshold, unit)}`, soft: true };
}

/** What a change of the desired number does: `Add 2 hosts`. */
export function resizeText(from: number, to: number): string {
  return to === from ? "Change" : `${to > from ? "Add" : "Remove"} ${plural(Math.abs(to - from), "host")}`;
}

export const DELETED = "Removed machines are deleted with their disks, or go back to their pool.";

/** How many hosts the rules want, if that is more than the policy allows. */
function wantedAboveMax({ rules = [], max }: Scaling): number | null {
  const wanted = Math.max(0, ...rules.map(({ nodes }) => nodes ?? 0));
  return typeof max === "number" && wanted > max ? wanted : null;
}

/** How long a new machine may wait before that is trouble: for the provider to make it, and for anything later, such as its boot. */
const WAIT_MAX_MS = { unmade: 30_000, made: 180_000 };

/** Such as `cannot add 2 hosts: no host of the pool is free`; `null` unless new machines have waited for too long. */
function blockedText({ machines = [] }: Scaling, now: number): string | null {
  const reasons = machines.flatMap(({ stage, instance, waiting }) => {
    const isNew = stage !== "in-service" && stage !== "leaving";
    const waitMax = WAIT_MAX_MS[instance ? "made" : "unmade"];
    return isNew && waiting && now - Date.parse(waiting.since) >= waitMax ? [waiting.reason] : [];
  });
  const [first] = reasons;
  return first ? `cannot add ${plural(reasons.length, "host")}: ${first.replace(/\.$/, "")}` : null;
}

/** What a cluster does now and why. */
export function explanationText(scaling: Scaling, now: number): string {
  const blocked = blockedText(scaling, now);
  return blocked
    ? `It should have ${plural(scaling.desired ?? scaling.actual + scaling.coming, "host")}, but ${blocked}.`
    : scaling.explanation;
}

/** How a cluster is doing, as a badge. Trouble comes first. */
export function stateOf(scaling: Scaling, now = Date.now()): { state: string; text: string } {
  const { actual, coming, machines, rules, renewal, cooldown_until: waits } = scaling;
  const wanted = Math.max(0, ...rules.map(({ nodes }) => nodes ?? 0));
  const states: [unknown, string, string][] = [
    [typeof scaling.failed_run === "number", "failed", "launch failed"],
    [blockedText(scaling, now), "warning", "blocked"],
    [scaling.warnings?.length, "warning", "has warnings"],
    [scaling.dry_run, "pending", "dry run"],
    [renewal?.paused, "paused", "renewal paused"],
    [renewal || machines.some((one) => one.replaced_because), "running", "replacing"],
    [coming > 0, "running", "growing"],
    [actual < (scaling.desired ?? 0), "warning", "too small"],
    [removing(scaling) > 0, "running", "shrinking"],
    [wantedAboveMax(scaling) !== null, "warning", "at its limit"],
    [rules.some((rule) => rule.no_data), "no-data", "no data"],
    [waits && wanted > actual, "pending", "about to grow"],
    [waits && wanted < actual, "pending", "about to shrink"],
  ];
  const [, state, text] = states.find(([holds]) => holds) ?? [true, "ok", "steady"];
  return { state, text };
}

/** Whether a machine leaves without having served: it has failed on its way, or its order was withdrawn. */
export function isGivenUp({ given_up: names = [] }: Scaling, machine: Machine): boolean {
  return names.includes(machine.node) || wasNeverMade(machine);
}

/** How many hosts that have served are being removed. */
export function removing(scaling: Scaling): number {
  return scaling.leaving - scaling.machines.filter((machine) => isGivenUp(scaling, machine)).length;
}

/** Where the machines of a profile come from. */
export function machinesText({ pool }: Pick<Schemas["MachineProfile"], "pool">): string {
  return pool?.length ? `pool of ${plural(pool.length, "host")}` : "scripts";
}

/** What a person should know before a cluster shrinks by hand to `to` hosts. */
export function shrinkWarnings(rules: Scaling["rules"], to: number): string[] {
  const wanted = Math.max(...rules.map(({ nodes }) => nodes ?? 0));
  const regrows = `The rules want ${plural(wanted, "host")}, so the cluster will grow again. To prevent that, lower the policy's Max.`;
  return [DELETED, ...(wanted > to ? [regrows] : [])];
}

/** How far the renewal of all machines has come; `null` if there is none. */
export function renewalText({ renewal }: Scaling): string | null {
  if (!renewal) {
    return null;
  }
  const left =
    renewal.left === 0 ? "the last old machine is being removed" : `${plural(renewal.left, "old machine")} left`;
  const rest = renewal.waits_for
    ? `${left}. The renewal waits until ${renewal.waits_for} has warmed up and works`
    : left;
  if (renewal.undoing) {
    return `The renewal is being undone${renewal.paused ? ", and paused" : ""}: ${rest}.`;
  }
  return renewal.paused
    ? `The renewal of all machines is paused: ${rest}.`
    : `All machines are being renewed, ${renewal.batch} at a time: ${rest}.`;
}

/** What a decision about the size of a cluster did, such as `Ordered 1 host`. An order may still fail. */
export function decisionText(from: number, to: number, isDry: boolean): string {
  const [more, fewer] = isDry ? ["Would have ordered", "Would have removed"] : ["Ordered", "Ordered the removal of"];
  return to === from
    ? `Kept ${plural(to, "host")}`
    : `${to > from ? more : fewer} ${plural(Math.abs(to - from), "host")}`;
}
