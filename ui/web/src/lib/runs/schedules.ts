/** Schedules in words. */

import type { Schemas } from "../../api/client";
import { cronText } from "../schedules/cron";
import { parseSpan, spanText } from "../time";

export type Schedule = Schemas["Schedule"];

export const MISSED = {
  recent: "one run, unless it is over an hour late",
  once: "one run, however late",
  skip: "no run",
  all: "one run for each missed time",
};
export const OVERLAP = { skip: "skip that time", queue: "wait for the running one", allow: "run at the same time" };

/** When a schedule runs. A cron expression that has no simple wording is shown as it is. */
export function timesText({ cron, every, time_zone: zone }: Pick<Schedule, "cron" | "every" | "time_zone">): string {
  if (!cron) {
    return `Every ${spanText(parseSpan(every ?? "") ?? 0)}`;
  }
  return `${cronText(cron) ?? cron} (${zone ?? "UTC"})`;
}

/** The run because of which a schedule skips its times; `null` if there is none. */
export function blockingRun(
  { enabled = true, overlap = "skip" }: Pick<Schedule, "enabled" | "overlap">,
  last: Schemas["LastRun"] | null | undefined,
): Schemas["LastRun"] | null {
  return enabled && overlap === "skip" && last?.state === "running" ? last : null;
}
