import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import type { Job, Work } from "../../lib/jobs/jobs";
import { isPaced } from "../../lib/jobs/pace";
import { jobPath } from "../../lib/navigation/paths";
import { valuesOf } from "../../lib/runs/steps";
import { StepList } from "./StepList";
import type { StepOwner } from "./useStepTitles";

function useJob({ job }: Work): Job | undefined {
  return useQuery({ ...objects("job"), enabled: Boolean(job) }).data?.find(({ name }) => name === job);
}

/** The steps that a trigger or a schedule runs: its own, or those of its job. */
export function useSteps(work: Work): Schemas["Step"][] {
  return useJob(work)?.steps ?? work.steps ?? [];
}

interface Props {
  work: Work;
  of: StepOwner;
  /** How many steps of its owner `work` lacks at its beginning. */
  skipped?: number;
  cluster: string | null | undefined;
}

/** What a trigger or a schedule runs: its job with the values for it, if it has one, and the steps. */
export function WorkList({ work, of, skipped, cluster }: Props) {
  const job = useJob(work);
  return (
    <>
      {work.job && (
        <div>
          Job{" "}
          <Link className="link" to={jobPath(work.job)}>
            {work.job}
          </Link>
          <span className="quiet">{valuesOf(work.with, job?.parameters).map((value) => ` · ${value}`)}</span>
        </div>
      )}
      <StepList
        steps={job?.steps ?? work.steps ?? []}
        of={of}
        skipped={skipped}
        cluster={job?.cluster ?? cluster}
        isPaced={job && isPaced(job)}
      />
    </>
  );
}
