import { Checkbox, Select, TextInput } from "@mantine/core";
import type { FormState } from "../../components/form/field";
import { useNames } from "../../components/hooks/useNames";
import { Words } from "../../components/parts";
import { HealthOfCluster } from "../../components/promql/UrlCheck";
import type { Job } from "../../lib/jobs/jobs";
import {
  isPaced,
  isShare,
  mistakesInPace,
  type Pace,
  paceOf,
  stopsAfter,
  typedCount,
  typedFailures,
  withPace,
} from "../../lib/jobs/pace";
import { setAt } from "../schedules/form/inputs";

export const PACE_FIELDS = ["cluster", "batch", "canary", "max_failures", "drain", "checks", "stop_on_alert"];

/** The sentence that says where a job runs and how fast, with its options. */
export function PaceInputs({ state }: { state: FormState }) {
  const job: Partial<Job> = state.value;
  const { cluster } = job;
  const pace = paceOf(job);
  const { batch, canary, max_failures: failures } = pace;
  const clusters = useNames("cluster");
  const errors = new Map([...state.errors, ...mistakesInPace(job)]);
  const count = (name: keyof Pace, typed: (text: string) => unknown) => ({
    w: 64,
    autoComplete: "off",
    error: errors.has(`/${name}`),
    onChange: (event: { currentTarget: HTMLInputElement }) =>
      state.onChange(withPace(job, name, typed(event.currentTarget.value))),
  });
  const option = (name: keyof Pace, on: unknown = true) => ({
    checked: Boolean(pace[name]),
    onChange: () => state.onChange(withPace(job, name, pace[name] ? undefined : on)),
  });
  const hasLimit = isPaced(job) || (failures ?? null) !== null;
  return (
    <section className="card pad stack" aria-label="Pace">
      <div className="job-pace">
        <span>
          On
          <Select
            w={190}
            aria-label="Cluster"
            placeholder="chosen at each start"
            searchable
            clearable
            clearButtonProps={{ "aria-label": "Choose the cluster at each start" }}
            selectFirstOptionOnChange
            data={[...new Set([...clusters, ...(cluster ? [String(cluster)] : [])])]}
            value={cluster ? String(cluster) : null}
            error={errors.has("/cluster")}
            onChange={(name) => setAt(state, ["cluster"], name ?? undefined)}
          />
          ,
        </span>
        {canary !== undefined && (
          <span>
            first
            <TextInput
              aria-label="Canaries"
              value={canary ?? ""}
              {...count("canary", (text) => typedCount(text) ?? null)}
            />
            , then
          </span>
        )}
        <span>
          <TextInput
            aria-label="Hosts at a time"
            placeholder="all"
            value={batch ?? ""}
            {...count("batch", typedCount)}
          />
          at a time{hasLimit ? "," : "."}
        </span>
        {hasLimit && (
          <span>
            {isShare(failures) ? "stop if more than" : "stop after"}
            <TextInput
              aria-label="Stop after so many failures"
              placeholder="1"
              value={stopsAfter(failures)}
              {...count("max_failures", typedFailures)}
            />
            {isShare(failures) ? "fail." : failures ? "failures." : "failure."}
          </span>
        )}
      </div>
      <div className="row wide">
        <Checkbox label="Take hosts out of service meanwhile" {...option("drain")} />
        <Checkbox label="Check each changed host" {...option("checks")} />
        <Checkbox label="Canary first" {...option("canary", 1)} />
        <Checkbox label="Stop if an alert begins on a changed host" {...option("stop_on_alert")} />
      </div>
      {pace.checks && <HealthOfCluster cluster={cluster} />}
      {PACE_FIELDS.filter((name) => errors.has(`/${name}`)).map((name) => (
        <p key={name} className="field-error small">
          <Words text={errors.get(`/${name}`) ?? ""} />
        </p>
      ))}
    </section>
  );
}
