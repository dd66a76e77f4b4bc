import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Fragment } from "react";
import { Link, useParams } from "react-router";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { say } from "../../app/toast";
import { HistoryButton } from "../../components/HistoryButton";
import { Icon } from "../../components/Icon";
import { Empty, Head, Loaded, Section } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { LastRuns } from "../../components/runs/LastRuns";
import { StepList } from "../../components/runs/StepList";
import { JOB_OVERLAP, type Job } from "../../lib/jobs/jobs";
import { parametersOfJob } from "../../lib/jobs/start";
import { BASE_PATH } from "../../lib/plane/basePath";
import { needToChange } from "../../lib/plane/rights";
import { parameterText } from "../../lib/runs/steps";
import { DeleteButton } from "../admin/DeleteButton";
import { RunJob } from "./RunJob";

const CRUMBS = [{ to: "/jobs", text: "Jobs" }];

/** One job: what it does, what it asks for, and its last runs. */
export function JobPage() {
  const { name = "" } = useParams();
  const query = useQuery(objects("job"));
  const job = query.data?.find((one) => one.name === name);
  const mayConfigure = useMay(...needToChange("job", job));
  return (
    <>
      <Head
        title={name}
        crumbs={CRUMBS}
        actions={
          job && (
            <>
              <HistoryButton kind="job" name={name} />
              <Button component={Link} to={`/admin/jobs/${encodeURIComponent(name)}`}>
                {mayConfigure ? "Edit" : "YAML"}
              </Button>
              {mayConfigure && <DeleteButton kind="job" name={name} version={job.version} list="/jobs" />}
              <RunJob key={name} job={job} variant="filled" />
            </>
          )
        }
      />
      <Loaded query={query}>
        {() =>
          job ? (
            <>
              <div className="columns">
                <Section title="What it does">
                  <Facts job={job} />
                </Section>
                <Section title="Parameters">
                  <Parameters job={job} />
                </Section>
              </div>
              {job.webhook && (
                <Section title="Webhook">
                  <Webhook name={name} webhook={job.webhook} />
                </Section>
              )}
              <Section title="Last runs">
                <LastRuns of="job" name={name} />
              </Section>
            </>
          ) : (
            <Empty title="There is no such job.">
              <Link to="/jobs">All jobs</Link>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function Facts({ job: { steps, cluster, overlap, refs, notify, description } }: { job: Job }) {
  return (
    <dl className="facts card pad">
      <dt>Steps</dt>
      <dd>
        <StepList steps={steps} cluster={cluster ?? "the chosen cluster"} />
      </dd>
      <dt>If still running</dt>
      <dd>{JOB_OVERLAP[overlap ?? "queue"]}</dd>
      {refs && (
        <>
          <dt>Refs to choose</dt>
          <dd>{refs.join(", ") || "none"}</dd>
        </>
      )}
      <dt>Notifies</dt>
      <dd>
        <Notified notify={notify} />
        <div className="desc">Only of approvals, and of failed runs that its webhook has started.</div>
      </dd>
      {description && (
        <>
          <dt>About</dt>
          <dd>{description}</dd>
        </>
      )}
    </dl>
  );
}

function Parameters({ job }: { job: Job }) {
  const parameters = parametersOfJob(job, useQuery(objects("action")).data ?? []);
  return parameters.length === 0 ? (
    <p className="card pad quiet">This job has no parameters.</p>
  ) : (
    <dl className="facts card pad">
      {parameters.map((one) => (
        <Fragment key={one.name}>
          <dt>
            <code>{one.name}</code>
          </dt>
          <dd>{parameterText(one)}</dd>
        </Fragment>
      ))}
    </dl>
  );
}

function Webhook({ name, webhook }: { name: string; webhook: NonNullable<Job["webhook"]> }) {
  const address = `${location.origin}${BASE_PATH}/api/v1/jobs/${encodeURIComponent(name)}/webhook`;
  const { secret, events = [], match = {}, with: given = {}, ref } = webhook;
  const facts = {
    Secret: [typeof secret === "object" && "secret" in secret ? `from the secret ${secret.secret}` : "set, not shown"],
    Events: events,
    "Only if": Object.entries(match).map(([field, values]) => `${field} is ${[values].flat().join(" or ")}`),
    Takes: [
      ...Object.entries(given).map(([parameter, field]) => `${parameter} from ${field}`),
      ...(ref ? [`the ref from ${ref}`] : []),
    ],
  };
  return (
    <dl className="facts card pad">
      <dt>Address</dt>
      <dd className="row">
        <code className="anywhere" style={{ userSelect: "all" }}>
          {address}
        </code>
        {/* Without TLS, browsers have no clipboard. A click selects the whole address. */}
        {navigator.clipboard && (
          <Button
            size="compact-xs"
            h={24}
            leftSection={<Icon name="copy" size={12} />}
            onClick={() => void navigator.clipboard.writeText(address).then(() => say("Copied."))}
          >
            Copy
          </Button>
        )}
      </dd>
      {Object.entries(facts).map(
        ([title, texts]) =>
          texts.length > 0 && (
            <Fragment key={title}>
              <dt>{title}</dt>
              <dd>{texts.join(" · ")}</dd>
            </Fragment>
          ),
      )}
    </dl>
  );
}
