import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { scheduleStates } from "../../api/schedules";
import { NewButton } from "../../components/NewButton";
import { Badge, Empty, Head, Loaded, Trouble, When } from "../../components/parts";
import { LastRun } from "../../components/runs/LastRun";
import { type Column, Table } from "../../components/Table";
import { listText } from "../../lib/graphs/value";
import { workOf } from "../../lib/jobs/jobs";
import { schedulePath } from "../../lib/navigation/paths";
import { needToChange } from "../../lib/plane/rights";
import { blockingRun, type Schedule, timesText } from "../../lib/runs/schedules";
import { RunNow } from "./RunNow";

const NEW = "/admin/schedules/+new";

/** All schedules, with the next time and the last run of each. */
export function Schedules() {
  const query = useQuery(objects("schedule"));
  const states = useQuery(scheduleStates);
  const mayConfigure = useMay(...needToChange("schedule"));
  const byName = new Map(states.data?.map((state) => [state.name, state]));
  const rows = (query.data ?? []).map((schedule) => ({ schedule, state: byName.get(schedule.name) }));
  return (
    <>
      <Head title="Schedules" actions={mayConfigure && <NewButton kind="schedule" />} />
      {query.data && states.isError && <Trouble error={states.error} again={() => void states.refetch()} />}
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="There are no schedules yet.">
              A schedule runs actions at certain times, such as every night.{" "}
              {mayConfigure && <Link to={NEW}>Create the first one</Link>}
            </Empty>
          ) : (
            <Table label="Schedules" items={rows} id={({ schedule }) => schedule.name} columns={COLUMNS} />
          )
        }
      </Loaded>
    </>
  );
}

interface Row {
  schedule: Schedule;
  /** `undefined` until it is read. */
  state: Schemas["ScheduleState"] | undefined;
}

function State({ schedule, last }: { schedule: Schedule; last: Schemas["LastRun"] | null | undefined }) {
  const run = blockingRun(schedule, last);
  return run ? (
    <Badge state="pending" text={`skips until run ${run.id} ends`} />
  ) : (
    <Badge state={schedule.enabled === false ? "disabled" : "enabled"} />
  );
}

const COLUMNS: Column<Row>[] = [
  {
    title: "Schedule",
    sort: ({ schedule }) => schedule.name,
    cell: ({ schedule: { name, description } }) => (
      <>
        <Link to={schedulePath(name)}>{name}</Link>
        {description && <div className="desc">{description}</div>}
      </>
    ),
  },
  {
    title: "State",
    tight: true,
    cell: ({ schedule, state }) => <State schedule={schedule} last={state?.last_run} />,
  },
  { title: "Times", cell: ({ schedule }) => timesText(schedule) },
  { title: "Steps", minor: true, cell: ({ schedule }) => listText(workOf(schedule)) },
  {
    title: "Next",
    minor: true,
    sort: ({ schedule, state }) => (schedule.enabled === false ? null : state?.times[0]),
    tight: true,
    cell: ({ schedule, state }) =>
      state ? <When at={schedule.enabled === false ? null : state.times[0]} as="moment" /> : "…",
  },
  { title: "Last run", tight: true, cell: ({ state }) => (state ? <LastRun run={state.last_run} /> : "…") },
  { title: "", tight: true, cell: ({ schedule }) => <RunNow schedule={schedule} size="compact-sm" fz="xs" /> },
];
