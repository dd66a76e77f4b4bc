import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { actionStates } from "../../api/actions";
import type { Schemas } from "../../api/client";
import { jobStates } from "../../api/jobs";
import { type Document, KINDS } from "../../api/kinds";
import { objects } from "../../api/queries";
import { useRights } from "../../api/rights";
import { scheduleStates } from "../../api/schedules";
import { Filter } from "../../components/Filter";
import { useFilter, useTypedSearch } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { RunLinks } from "../../components/jobs/RunLinks";
import { NewButton } from "../../components/NewButton";
import { Pick } from "../../components/Pick";
import { Badge, Empty, Head, Trouble, Wait, When } from "../../components/parts";
import { LastRun } from "../../components/runs/LastRun";
import { type Column, Table } from "../../components/Table";
import { listText } from "../../lib/graphs/value";
import { isMadeByRscaler, workOf } from "../../lib/jobs/jobs";
import { needToChange } from "../../lib/plane/rights";
import { isFound, successRate } from "../../lib/runs/actions";
import { blockingRun, type Schedule, timesText } from "../../lib/runs/schedules";
import { MESSAGE_TYPES } from "../../lib/triggers/messages";
import { RunNow } from "../schedules/RunNow";
import { RunJob } from "./RunJob";

const SMALL = { size: "compact-sm", fz: "xs" };

interface Row {
  kind: "job" | "schedule" | "action";
  object: Document;
  does: string;
  /** `undefined` until it is read, and `null` without a run. */
  last: Schemas["LastRun"] | null | undefined;
  /** The outcome of the last run, if it has one. */
  outcome?: string | null | undefined;
  /** Below the last run. */
  note: ReactNode;
  button: ReactNode;
}

/** All that has a name and can be run: jobs, schedules and saved actions. Those that rscaler has made come last. */
export function Jobs() {
  const may = useRights();
  const { filter, set } = useFilter(["kind"], true);
  const { search, typed, setTyped } = useTypedSearch();
  const { rows, failed } = useRows();
  const shown = rows?.filter(({ kind, object }) => kind === (filter["kind"] ?? kind) && isFound(object, search));
  const buttons = (["action", "schedule", "job"] as const).map(
    (kind) => may(...needToChange(kind)) && <NewButton key={kind} kind={kind} isMinor={kind !== "job"} />,
  );
  return (
    <>
      <Head title="Jobs" actions={buttons} />
      {failed && <Trouble error={failed.error} again={() => void failed.refetch()} />}
      {!shown ? (
        !failed && <Wait />
      ) : rows?.length === 0 ? (
        <Empty title="There are no jobs yet.">
          A job is a list of steps with parameters, such as a release. A schedule runs steps at certain times. An action
          is a step with a name, for use in several places.
        </Empty>
      ) : (
        <>
          <div className="bar">
            <Filter hint="Name, description, type or label" typed={typed} onType={setTyped} />
            <Pick
              label="Kind"
              data={["job", "schedule", "action"]}
              value={filter["kind"]}
              onPick={(kind) => set("kind", kind)}
            />
          </div>
          {shown.length === 0 ? (
            <Empty title="Nothing fits this filter." />
          ) : (
            <Table label="Jobs" items={shown} id={({ kind, object }) => `${kind}/${object.name}`} columns={COLUMNS} />
          )}
        </>
      )}
    </>
  );
}

function useRows() {
  const mayRun = useRights()("operator", "somewhere");
  const jobs = useQuery(objects("job"));
  const schedules = useQuery(objects("schedule"));
  const actions = useQuery(objects("action"));
  const ofJobs = useQuery(jobStates);
  const ofSchedules = useQuery(scheduleStates);
  const ofActions = useQuery(actionStates);
  const failed = [jobs, schedules, actions, ofJobs, ofSchedules, ofActions].find(({ isError }) => isError);
  if (!jobs.data || !schedules.data || !actions.data) {
    return { failed };
  }
  const jobRows = withStates(jobs.data, ofJobs.data).map(({ object, state, last }): Row => {
    const open = state?.open_runs ?? [];
    const note = open.length > 0 && (
      <>
        Open: <RunLinks ids={open} />
      </>
    );
    const does = listText(workOf(object, state?.step_titles)) + (object.cluster ? ` on ${object.cluster}` : "");
    const outcome = state?.outcome;
    return { kind: "job", object, does, last, outcome, note, button: <RunJob job={object} {...SMALL} /> };
  });
  const scheduleRows = withStates(schedules.data, ofSchedules.data).map(({ object, state, last }): Row => {
    const does = `${timesText(object)}: ${listText(workOf(object, state?.step_titles))}`;
    const note = nextText(object, state);
    return { kind: "schedule", object, does, last, note, button: <RunNow schedule={object} {...SMALL} /> };
  });
  // Receivers have a page of their own.
  const runnable = actions.data.filter(({ type }) => !MESSAGE_TYPES.includes(type));
  const actionRows = withStates(runnable, ofActions.data).map(({ object, state, last }): Row => {
    const rate = state ? successRate(state) : null;
    const note = rate !== null && `${rate} % of its runs succeeded`;
    return {
      kind: "action",
      object,
      does: object.type,
      last,
      note,
      button: mayRun && <RunAction name={object.name} />,
    };
  });
  const rank = ({ object }: Row) => Number(isMadeByRscaler(object));
  return { rows: [...jobRows, ...scheduleRows, ...actionRows].sort((a, b) => rank(a) - rank(b)), failed };
}

function withStates<O extends { name: string }, S extends { name: string; last_run?: Row["last"] }>(
  all: O[],
  states: S[] | undefined,
) {
  const byName = new Map(states?.map((state) => [state.name, state]));
  return all.map((object) => {
    const state = byName.get(object.name);
    return { object, state, last: states && (state?.last_run ?? null) };
  });
}

function nextText(schedule: Schedule, state: Schemas["ScheduleState"] | undefined) {
  const run = blockingRun(schedule, state?.last_run);
  if (run) {
    return <Badge state="pending" text={`skips until run ${run.id} ends`} />;
  }
  return schedule.enabled === false ? (
    <Badge state="disabled" />
  ) : (
    <>
      Next: <When at={state?.times[0]} as="moment" />
    </>
  );
}

function RunAction({ name }: { name: string }) {
  return (
    <Button
      {...SMALL}
      component={Link}
      to={`/run?action=${encodeURIComponent(name)}`}
      aria-label={`Run ${name}`}
      leftSection={<Icon name="run" size={12} />}
    >
      Run
    </Button>
  );
}

const COLUMNS: Column<Row>[] = [
  {
    title: "Name",
    sort: ({ object }) => object.name,
    cell: ({ kind, object: { name, description } }) => (
      <>
        <Link to={`/${KINDS[kind].path}/${encodeURIComponent(name)}`}>{name}</Link> <span className="tag">{kind}</span>
        <div className="desc">{description}</div>
      </>
    ),
  },
  {
    title: "Last run",
    tight: true,
    downFirst: true,
    sort: ({ last }) => last?.id,
    cell: ({ last, outcome, note }) => (
      <>
        {last === undefined ? "…" : <LastRun run={last} outcome={outcome} />}
        <div className="desc">{note}</div>
      </>
    ),
  },
  { title: "What it does", minor: true, cell: ({ does }) => does },
  { title: "", tight: true, cell: ({ button }) => button },
];
