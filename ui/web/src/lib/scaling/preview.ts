/** What saving a scaling policy would do, in words. */

import type { Schemas } from "../../api/client";
import { DELETED, isMeasuring, measureText, unitOf } from "../fleet/scaling";
import { countText, plural, valueText } from "../graphs/value";
import { spanText } from "../time";

export type Preview = Schemas["ScalingPreview"];
type Past = Schemas["ScalingTest"];

/** The fields of a policy that decide what it does. */
export type Draft = Omit<Schemas["ScalingPolicy"], "name">;

const WITHOUT_EFFECT = new Set(["kind", "name", "description", "labels", "version", "created", "updated"]);

export function draftOf(policy: Record<string, unknown>): Draft {
  return Object.fromEntries(Object.entries(policy).filter(([name]) => !WITHOUT_EFFECT.has(name))) as Draft;
}

/** How many hosts saving launches; below 0 if it removes some. */
export function changeOf({ actual, desired }: Preview, { dry_run: isDry }: Draft): number {
  return isDry ? 0 : desired - actual;
}

/** The label of the button that saves: `Save and launch 3 hosts`. */
export function saveText(change: number): string {
  return change === 0 ? "Save" : `Save and ${change > 0 ? "launch" : "remove"} ${plural(Math.abs(change), "host")}`;
}

function measured({ rules }: Preview, policy: Draft) {
  return (policy.rules ?? []).flatMap((rule, at) => (isMeasuring(rule) ? [{ rule, want: rules[at] }] : []));
}

/** `CPU is 89 % now: this launches 3 hosts.` It names the rule that wants the most. `units` has the units of the counters. */
export function nowText(preview: Preview, policy: Draft, units: Record<string, string> = {}): string {
  const change = preview.desired - preview.actual;
  const hosts = plural(Math.abs(change), "host");
  const [launches, removes] = policy.dry_run ? ["would launch", "would remove"] : ["launches", "removes"];
  const effect = change === 0 ? "launches nothing" : `${change > 0 ? launches : removes} ${hosts}`;
  const [first] = measured(preview, policy).sort((a, b) => (b.want?.nodes ?? -1) - (a.want?.nodes ?? -1));
  if (!first) {
    return `This ${effect}.`;
  }
  const name = first.rule.expr ? "the expression" : measureText(first.rule);
  const what = name.replace(/^./, (letter) => letter.toUpperCase());
  const value = first.want?.value;
  if (typeof value !== "number") {
    return `${what} is not known yet. For now, this ${effect}.`;
  }
  const unit = unitOf(first.rule, units);
  return `${what} is ${valueText(value, unit, unit === "%" && value >= 10 ? 0 : null)} now: this ${effect}.`;
}

/** From which size to which, and why. */
export function sizeText({ cluster }: Draft, preview: Preview): string {
  const { actual, desired, reason } = preview;
  const size =
    actual === desired
      ? `${cluster} keeps ${plural(actual, "host")}`
      : `${cluster} goes from ${countText(actual)} to ${plural(desired, "host")}`;
  return `${size}${reason ? `: ${reason.replace(/\.$/, "")}` : ""}.`;
}

/** What may follow soon, although the preview can't tell yet; `null` if all rules have data. */
export function blindText(preview: Preview, policy: Draft): string | null {
  const isBlind = measured(preview, policy).some(({ want }) => want?.no_data);
  const more = policy.max - preview.desired;
  return isBlind && more > 0 && !policy.dry_run
    ? `Once there are values, the policy may launch up to ${plural(more, "more host")}.`
    : null;
}

const HOUR = 3_600_000;

/** The replay, unless it is too short to tell anything. */
export function pastOf({ past }: Preview): Past | null {
  return past && Date.parse(past.to) - Date.parse(past.from) >= HOUR / 6 ? past : null;
}

/** `Last week`, or the shorter time for which there are samples. */
export function pastTitle({ from, to }: Past): string {
  const ms = Date.parse(to) - Date.parse(from);
  if (ms > 6.5 * 24 * HOUR) {
    return "Last week";
  }
  const step = ms >= 48 * HOUR ? 24 * HOUR : ms >= 2 * HOUR ? HOUR : 60_000;
  return `The last ${spanText(Math.round(ms / step) * step)}`;
}

function amountText(amount: number): string {
  return amount >= 10 ? countText(amount) : String(Number(amount.toFixed(amount >= 1 ? 1 : 2)));
}

/** The cost beside the shortage: with the policy, and as it was. */
export function pastRows(past: Past): { title: string; would: string; was: string }[] {
  const rows = [
    ["Host hours", past.node_hours, past.real_node_hours],
    ["Minutes above the target", past.minutes_above_target, past.real_minutes_above_target],
  ] as const;
  return rows.flatMap(([title, would, was]) =>
    typeof would === "number" && typeof was === "number"
      ? [{ title, would: amountText(would), was: amountText(was) }]
      : [],
  );
}

/** What to ask before a policy is saved; `null` if that neither launches nor removes a machine. */
export function saveQuestion(
  preview: Preview,
  policy: Draft,
  units: Record<string, string> = {},
  instanceType?: string,
) {
  const change = changeOf(preview, policy);
  if (change === 0) {
    return null;
  }
  const past = pastOf(preview);
  const costs =
    past && pastRows(past).map(({ title, would, was }) => `${title.toLowerCase()} ${would} instead of ${was}`);
  const text = [
    nowText(preview, policy, units),
    sizeText(policy, preview).replaceAll("`", ""),
    change < 0 ? DELETED : instanceType && `Each new host is an EC2 instance of type ${instanceType}.`,
    past && `${pastTitle(past)} with this policy: ${costs?.join(", ")}.`,
  ];
  return {
    title: `${change > 0 ? "Grow" : "Shrink"} ${policy.cluster} to ${plural(preview.desired, "host")}?`,
    text: text.filter((one) => typeof one === "string"),
    verb: saveText(change),
  };
}
