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
import { LastRuns } from "../../components/runs/LastRuns";
import { RunBars } from "../../components/runs/RunBars";
import { useStepTitles } from "../../components/runs/useStepTitles";
import type { Job } from "../../lib/jobs/jobs";
import { hostsOfJob, isPaced, paceText } from "../../lib/jobs/pace";
import { BASE_PATH } from "../../lib/plane/basePath";
import { needToChange, placeOfJob } from "../../lib/plane/rights";
import { actionPath } from "../../lib/runs/actions";
import { definitionOf } from "../../lib/runs/details";
import { optionsOf, targetText, textOf } from "../../lib/runs/steps";
import { Aside } from "./Aside";
import { RunJob } from "./RunJob";

const CRUMBS = [{ to: "/jobs", text: "Jobs" }];

const RUNS_SHOWN = 5;

/** One job: how its last runs went, and what it does. */
export function JobPage() {
  const { name = "" } = useParams();
  const query = useQuery(objects("job"));
  const job = query.data?.find((one) => one.name === name);
  const mayConfigure = useMay(...needToChange("job", job));
  const mayRun = useMay("operator", placeOfJob(job ?? { name }));
  const maySchedule = useMay(...needToChange("schedule"));
  return (
    <>
      <Head
        title={name}
        crumbs={CRUMBS}
        actions={
          job && (
            <>
              <HistoryButton kind="job" name={name} />
              {maySchedule && (
                <Button
                  component={Link}
                  to="/admin/schedules/+new"
                  state={{ start: { name, job: name, steps: undefined } }}
                >
                  Schedule
                </Button>
              )}
              <Button component={Link} to={`/admin/jobs/${encodeURIComponent(name)}`}>
                {mayConfigure ? "Edit" : "YAML"}
              </Button>
              <RunJob key={name} job={job} variant="filled" />
            </>
          )
        }
      />
      <Loaded query={query}>
        {() =>
          job ? (
            <div className="job-screen">
              <div className="stack" style={{ gap: 22 }}>
                {job.description && <p>{job.description}</p>}
                {!mayRun && <p className="quiet">To run it, you need the role operator for this job or its cluster.</p>}
                <Section title="Runs" more={<RunBars of="job" name={name} />}>
                  <LastRuns of="job" name={name} limit={RUNS_SHOWN} />
                </Section>
                <Section title="Steps">
                  <Scripts job={job} />
                </Section>
                {job.webhook && (
                  <Section title="Webhook">
                    <Webhook name={name} webhook={job.webhook} />
                  </Section>
                )}
              </div>
              <Aside job={job} name={name} />
            </div>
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

/** The pace, and each step with its script. */
function Scripts({ job }: { job: Job }) {
  const actions = useQuery(objects("action")).data ?? [];
  const titles = useStepTitles({ kind: "job", name: job.name });
  const cluster = job.cluster ?? "the chosen cluster";
  const hosts = hostsOfJob(job) ?? "cluster";
  return (
    <div className="card pad stack anywhere">
      {isPaced(job) && (
        <p>
          <strong>{paceText(job, hosts === "cluster" ? cluster : targetText(hosts, cluster))}</strong>
          {job.drain && " Hosts are out of service meanwhile."}
          {job.checks && " Each changed host must work as well as before."}
          {job.stop_on_alert && " An alert on a changed host stops it."}
        </p>
      )}
      {job.rollback === "previous" && <p>If it fails, the changed hosts go back to the previous release.</p>}
      {job.steps.map((step, at) => {
        const action = actions.find(({ name }) => name === step.action);
        const code = action ? definitionOf(action).script : step.script ? textOf(step.script) : step.verify;
        const facts = [step.target && `on ${targetText(step.target, cluster)}`, ...optionsOf(step)].filter(Boolean);
        return (
          // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
          <div key={at} className="stack" style={{ gap: 4 }}>
            <p>
              <span className="quiet num">{at + 1}. </span>
              {step.action ? (
                <Link className="link" to={actionPath(step.action)}>
                  {step.action}
                </Link>
              ) : (
                titles[at]
              )}
              <span className="quiet">{facts.map((fact) => ` · ${fact}`)}</span>
            </p>
            {code && (
              <pre className="block" tabIndex={0}>
                {code}
              </pre>
            )}
          </div>
        );
      })}
    </div>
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
