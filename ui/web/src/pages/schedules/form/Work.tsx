import { SegmentedControl, Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import { objects } from "../../../api/queries";
import type { FormState } from "../../../components/form/field";
import { useNames } from "../../../components/hooks/useNames";
import { StepList } from "../../../components/runs/StepList";
import { switched } from "../../../lib/jobs/form";
import { isPaced } from "../../../lib/jobs/pace";
import { asksForCluster, parametersOfJob } from "../../../lib/jobs/start";
import type { Draft } from "../../../lib/schedules/form";
import { errorAt, type Parts, setAt } from "./inputs";
import { Steps } from "./Steps";
import type { Owner } from "./Target";
import { Value } from "./Values";

const KINDS = [
  { value: "steps", label: "Steps" },
  { value: "job", label: "A job" },
];

/** What a schedule or a trigger runs: steps of its own, or a job. `fields` are those of one step. */
export function Work(props: Omit<Parts, "path"> & Owner) {
  const { state, isTrigger = false } = props;
  const isJob = typeof state.value["job"] === "string";
  const aside = useRef<FormState["value"] | null>(null);
  const change = () => {
    const next = switched(state.value, aside.current, isTrigger ? [] : [{}]);
    aside.current = next.aside;
    state.onChange(next.value);
  };
  return (
    <div className="stack">
      <div className="row">
        <SegmentedControl
          size="xs"
          aria-label="Steps or a job"
          data={KINDS}
          value={isJob ? "job" : "steps"}
          onChange={change}
        />
      </div>
      {isJob ? <JobCall state={state} isTrigger={isTrigger} /> : <Steps {...props} />}
    </div>
  );
}

function JobCall({ state, isTrigger }: { state: FormState; isTrigger: boolean }) {
  const jobs = useQuery(objects("job")).data ?? [];
  const actions = useQuery(objects("action")).data ?? [];
  const clusters = useNames("cluster");
  const draft: Draft = state.value;
  const job = jobs.find(({ name }) => name === draft.job);
  const parameters = job ? parametersOfJob(job, actions) : [];
  const choose = (name: string | null) => {
    const asked = jobs.find((one) => one.name === name)?.parameters ?? [];
    const { with: given, ...rest } = draft;
    const kept = Object.entries(given ?? {}).filter(([key]) => asked.some((one) => one.name === key));
    state.onChange({ ...rest, job: name ?? "", ...(kept.length > 0 && { with: Object.fromEntries(kept) }) });
  };
  return (
    <div className="card pad stack">
      <div className="two">
        <Select
          label="Job"
          required
          searchable
          placeholder="Choose a job"
          nothingFoundMessage={jobs.length === 0 ? "There are no jobs yet." : "No such job"}
          data={jobs.map(({ name }) => name)}
          value={draft.job || null}
          error={errorAt(state, ["job"])}
          onChange={choose}
        />
        {!isTrigger && asksForCluster(job) && (
          <Select
            label="Cluster"
            required
            searchable
            placeholder="Choose a cluster"
            data={clusters}
            value={draft.cluster || null}
            error={errorAt(state, ["cluster"])}
            onChange={(name) => setAt(state, ["cluster"], name ?? undefined)}
          />
        )}
      </div>
      {job && (
        <div>
          <StepList
            isPaced={isPaced(job)}
            steps={job.steps}
            of={{ kind: "job", name: job.name }}
            cluster={job.cluster ?? draft.cluster ?? (isTrigger ? null : "the cluster")}
          />
        </div>
      )}
      {parameters.length > 0 && (
        <fieldset className="field-group">
          <legend>Parameters</legend>
          <div className="two">
            {parameters.map((one) => (
              <Value key={one.name} parameter={one} path={["with", one.name]} state={state} />
            ))}
          </div>
        </fieldset>
      )}
    </div>
  );
}
