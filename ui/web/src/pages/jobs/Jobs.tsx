import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { jobStates } from "../../api/jobs";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { NewButton } from "../../components/NewButton";
import { Empty, Head, Loaded, Trouble } from "../../components/parts";
import { LastRun } from "../../components/runs/LastRun";
import { type Column, Table } from "../../components/Table";
import { listText } from "../../lib/graphs/value";
import { type Job, workOf } from "../../lib/jobs/jobs";
import { jobPath } from "../../lib/navigation/paths";
import { needToChange } from "../../lib/plane/rights";
import { RunJob } from "./RunJob";
import { RunLinks } from "./RunLinks";

/** All jobs, with the last run and the open runs of each. */
export function Jobs() {
  const query = useQuery(objects("job"));
  const states = useQuery(jobStates);
  const mayConfigure = useMay(...needToChange("job"));
  const byName = new Map(states.data?.map((state) => [state.name, state]));
  const rows = (query.data ?? []).map((job) => ({ job, state: byName.get(job.name) }));
  return (
    <>
      <Head title="Jobs" actions={mayConfigure && <NewButton kind="job" />} />
      {query.data && states.isError && <Trouble error={states.error} again={() => void states.refetch()} />}
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="There are no jobs yet.">
              A job is a list of steps with parameters, such as a release. People, webhooks, triggers and schedules
              start it. {mayConfigure && <Link to="/admin/jobs/+new">Create the first one</Link>}
            </Empty>
          ) : (
            <Table label="Jobs" items={rows} id={({ job }) => job.name} columns={COLUMNS} />
          )
        }
      </Loaded>
    </>
  );
}

interface Row {
  job: Job;
  /** `undefined` until it is read. */
  state: Schemas["JobState"] | undefined;
}

const COLUMNS: Column<Row>[] = [
  {
    title: "Job",
    sort: ({ job }) => job.name,
    cell: ({ job: { name, description } }) => (
      <>
        <Link to={jobPath(name)}>{name}</Link>
        {description && <div className="desc">{description}</div>}
      </>
    ),
  },
  { title: "Steps", minor: true, cell: ({ job }) => listText(workOf(job)) },
  { title: "Cluster", minor: true, cell: ({ job }) => job.cluster ?? <span className="quiet">–</span> },
  {
    title: "Open runs",
    tight: true,
    cell: ({ state }) =>
      state?.open_runs.length ? <RunLinks ids={state.open_runs} /> : <span className="quiet">–</span>,
  },
  { title: "Last run", tight: true, cell: ({ state }) => (state ? <LastRun run={state.last_run} /> : "…") },
  { title: "", tight: true, cell: ({ job }) => <RunJob job={job} size="compact-sm" fz="xs" /> },
];
