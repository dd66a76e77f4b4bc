import { useQuery } from "@tanstack/react-query";
import { jobStates } from "../../api/jobs";
import { triggerStates } from "../../api/queries";
import { scheduleStates } from "../../api/schedules";

/** The stored object that has the steps. */
export interface StepOwner {
  kind: "job" | "trigger" | "schedule";
  name: string;
}

/** The titles that the peer gives to its steps. Empty until they are read. */
export function useStepTitles({ kind, name }: StepOwner): string[] {
  const jobs = useQuery({ ...jobStates, enabled: kind === "job" }).data;
  const triggers = useQuery({ ...triggerStates, enabled: kind === "trigger" }).data;
  const schedules = useQuery({ ...scheduleStates, enabled: kind === "schedule" }).data;
  const states = {
    job: jobs?.find((one) => one.name === name),
    trigger: triggers?.find((one) => one.trigger === name),
    schedule: schedules?.find((one) => one.name === name),
  };
  return states[kind]?.step_titles ?? [];
}
