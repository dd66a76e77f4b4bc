import { Autocomplete, Button, Checkbox, Select } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { ApiError, fieldErrors, Once, type Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { type ReleaseRequest, releasePlan, releases, startRelease } from "../../api/releases";
import { useNames } from "../../components/hooks/useNames";
import { useSettled } from "../../components/hooks/useSettled";
import { Plan } from "../../components/jobs/Plan";
import { RunLinks } from "../../components/jobs/RunLinks";
import { Trouble, Wait } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import type { Job } from "../../lib/jobs/jobs";
import {
  type ComparedValue,
  changedValues,
  comparedValues,
  releaseValues,
  rollbackTargets,
} from "../../lib/jobs/releases";
import { parametersOfJob } from "../../lib/jobs/start";
import { typedValues } from "../../lib/runs/steps";

interface RollbackProps {
  cluster: string;
  /** Only releases of this job are chosen. */
  job?: string | undefined;
  /** The release that is chosen at first. Without one, the peer chooses. */
  to?: number | undefined;
  onCancel: () => void;
}

export function RollbackForm({ cluster, job, to: first, onCancel }: RollbackProps) {
  const [to, setTo] = useState(first);
  const [isFast, setFast] = useState(false);
  const targets = rollbackTargets(useQuery(releases(cluster)).data ?? [], job);
  const request = { job, to, ...(isFast && { fast: true }) };
  const { error } = useQuery(releasePlan(cluster, request));
  const mustChoose = to === undefined && error instanceof ApiError && error.status === 409 && targets.length > 0;
  return (
    <div className="stack">
      <Select
        label="Back to"
        placeholder={mustChoose ? "Choose a release…" : "The release before the last change"}
        error={mustChoose && "Choose a release from this list. The reason is below."}
        clearable
        clearButtonProps={{ "aria-label": "Let rscaler choose" }}
        data={targets}
        value={to === undefined ? null : String(to)}
        onChange={(number) => setTo(number ? Number(number) : undefined)}
      />
      <Checkbox
        label="Fast, for an outage"
        description="It keeps the batches and the drain, but skips checks (verify) and pauses."
        checked={isFast}
        onChange={(event) => setFast(event.currentTarget.checked)}
      />
      <PlanAndStart cluster={cluster} request={request} verb="Roll back" onCancel={onCancel} />
    </div>
  );
}

interface PromoteProps {
  from: string;
  entry: Schemas["ReleaseEntry"];
  job: Job;
  onCancel: () => void;
}

export function PromoteForm(props: PromoteProps) {
  const clusters = useNames("cluster").filter((name) => name !== props.from);
  const [destination, setDestination] = useState<string | null>(null);
  return (
    <div className="stack">
      <Select
        label="To cluster"
        placeholder="Choose…"
        searchable
        data={clusters}
        value={destination}
        onChange={setDestination}
      />
      {destination && <Promotion key={destination} {...props} destination={destination} />}
    </div>
  );
}

/** Offers each value that is not secret, and asks for the secrets that the destination lacks. The refusal of a plan without values names them. */
function Promotion({ from, entry, job, destination, onCancel }: PromoteProps & { destination: string }) {
  const bare = { from, release: entry.number, with: {} };
  const barePlan = useQuery(releasePlan(destination, bare));
  const lacking = fieldErrors(barePlan.error);
  const anyway = typedValues(barePlan.data?.with);
  const [values, setValues] = useState<Record<string, string>>({});
  const asked = parametersOfJob({ ...job, per_cluster: [] }, useQuery(objects("action")).data ?? [])
    .map((one) => ({ ...one, secret: one.secret || typeof entry.with[one.name] === "object" }))
    .filter(({ name, secret }) => !secret || lacking.has(`/with/${name}`) || name in values);
  const secrets = useNames(asked.some(({ secret }) => secret) ? "secret" : null);
  const request = { ...bare, with: changedValues(asked, values, anyway) };
  return (
    <>
      {asked.length > 0 && (
        <>
          <div className="two">
            {asked.map(({ name, secret, choices = [] }) => (
              <Autocomplete
                key={name}
                label={name}
                description={
                  secret ? `The name of the stored secret for ${destination}` : `The value for ${destination}`
                }
                required={lacking.has(`/with/${name}`)}
                placeholder={anyway[name]}
                data={secret ? secrets : [...new Set(choices)]}
                value={values[name] ?? ""}
                onChange={(value) => setValues({ ...values, [name]: value })}
              />
            ))}
          </div>
          <p className="quiet small">Enter only the values that you want to change. The plan shows all of them.</p>
        </>
      )}
      <PlanAndStart cluster={destination} request={request} verb="Promote" onCancel={onCancel} />
    </>
  );
}

interface StartProps {
  cluster: string;
  request: ReleaseRequest;
  verb: string;
  onCancel: () => void;
}

function PlanAndStart({ cluster, request, verb, onCancel }: StartProps) {
  const navigate = useNavigate();
  const [once] = useState(() => new Once());
  const text = JSON.stringify(request);
  const plan = useQuery({ ...releasePlan(cluster, request), enabled: useSettled(text) === text });
  const start = useMutation({
    mutationFn: ({ number }: { number: number; text: string }) => startRelease(once, cluster, request, number),
    onSuccess: (started) => navigate(`/runs/${started.run}`),
  });
  // The refusal of a start says nothing about a request that has been changed since.
  const error = plan.error ?? (start.variables?.text === text ? start.error : null);
  return (
    <div className="stack">
      {plan.data && <Planned cluster={cluster} planned={plan.data} isRollback={!("from" in request)} />}
      {plan.isPending && <Wait />}
      <Trouble error={error} />
      <div className="row">
        <Button
          variant="filled"
          disabled={!plan.isSuccess}
          loading={start.isPending}
          onClick={() => plan.data && start.mutate({ number: plan.data.release.number, text })}
        >
          {verb}
        </Button>
        <Button onClick={onCancel}>Cancel</Button>
      </div>
    </div>
  );
}

const COMPARED: Column<ComparedValue>[] = [
  { title: "Parameter", cell: ({ name }) => name },
  { title: "Now", cell: ({ present }) => present ?? "–" },
  {
    title: "Afterwards",
    cell: ({ present, planned }) =>
      present === planned ? <span className="quiet">{planned} (the same)</span> : <strong>{planned ?? "–"}</strong>,
  },
];

interface PlannedProps {
  cluster: string;
  planned: Schemas["ReleasePlan"];
  isRollback: boolean;
}

function Planned({ cluster, planned, isRollback }: PlannedProps) {
  const { release, plan, cancels, not_repeated: notRepeated } = planned;
  const job = useQuery(objects("job")).data?.find(({ name }) => name === release.job);
  const compared = planned.present ? comparedValues(planned) : [];
  const values = releaseValues({ with: planned.present ? {} : planned.with, ref: release.ref });
  return (
    <section className="card pad stack anywhere" aria-label="Plan">
      <p>
        {cluster} gets release {release.number} of the job {release.job}
        {values && `: ${values}`}
      </p>
      {compared.length > 0 && <Table label="Values" items={compared} id={({ name }) => name} columns={COMPARED} />}
      {cancels.length > 0 && (
        <p className="notice">
          This first cancels {cancels.length > 1 ? "runs" : "run"} <RunLinks ids={cancels} />.
        </p>
      )}
      {job && <Plan job={job} plan={plan} isCheck={false} isRollback={isRollback} />}
      {notRepeated.length > 0 && <p className="notice">Neither repeated nor undone: {notRepeated.join("; ")}</p>}
    </section>
  );
}
