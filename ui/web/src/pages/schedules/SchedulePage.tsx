import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { Link, useParams } from "react-router";
import { send } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { scheduleStates } from "../../api/schedules";
import { sayProblem } from "../../app/toast";
import { HistoryButton } from "../../components/HistoryButton";
import { Badge, Empty, Head, Loaded, Section, When } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { LastRuns } from "../../components/runs/LastRuns";
import { WorkList } from "../../components/runs/WorkList";
import { plural } from "../../lib/graphs/value";
import { needToChange } from "../../lib/plane/rights";
import { blockingRun, type Schedule, timesText } from "../../lib/runs/schedules";
import { RunNow } from "./RunNow";
import { TimeList } from "./TimeList";

const CRUMBS = [{ to: "/jobs", text: "Jobs" }];

/** One schedule: its last runs, what it does, and its next times. */
export function SchedulePage() {
  const { name = "" } = useParams();
  const query = useQuery(objects("schedule"));
  const schedule = query.data?.find((one) => one.name === name);
  const mayConfigure = useMay(...needToChange("schedule", schedule));
  return (
    <>
      <Head
        title={name}
        crumbs={CRUMBS}
        actions={
          schedule && (
            <>
              <HistoryButton kind="schedule" name={name} />
              {mayConfigure && <Actions schedule={schedule} />}
              <RunNow schedule={schedule} variant="filled" />
            </>
          )
        }
      >
        {schedule && <Badge state={schedule.enabled === false ? "disabled" : "enabled"} />}
      </Head>
      <Loaded query={query}>
        {() =>
          schedule ? (
            <>
              {schedule.description && <p>{schedule.description}</p>}
              <Skipping schedule={schedule} />
              <Section title="Last runs">
                <LastRuns of="schedule" name={name} limit={5} />
              </Section>
              <div className="columns">
                <Section title="What it does">
                  <Facts schedule={schedule} />
                </Section>
                <NextTimes schedule={schedule} />
              </div>
            </>
          ) : (
            <Empty title="There is no such schedule.">
              <Link to="/jobs?kind=schedule">All schedules</Link>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function Actions({ schedule: { name, enabled = true } }: { schedule: Schedule }) {
  const change = useMutation({
    mutationFn: () => send("PATCH", `/api/v1/schedules/${encodeURIComponent(name)}`, { enabled: !enabled }),
    onError: sayProblem,
  });
  return (
    <>
      <Button loading={change.isPending} onClick={() => change.mutate()}>
        {enabled ? "Disable" : "Enable"}
      </Button>
      <Button component={Link} to={`/admin/schedules/${encodeURIComponent(name)}`}>
        Edit
      </Button>
    </>
  );
}

function Skipping({ schedule }: { schedule: Schedule }) {
  const state = useQuery(scheduleStates).data?.find((one) => one.name === schedule.name);
  const run = blockingRun(schedule, state?.last_run);
  return (
    run && (
      <p role="status">
        <Badge state="pending" text="skipping" />{" "}
        <Link className="link" to={`/runs/${run.id}`}>
          Run {run.id}
        </Link>{" "}
        began <When at={run.created} /> and has not ended. Until that run ends, this schedule starts no further run.
      </p>
    )
  );
}

function Facts({ schedule }: { schedule: Schedule }) {
  return (
    <dl className="facts card pad">
      <dt>Times</dt>
      <dd>{timesText(schedule)}</dd>
      <dt>Steps</dt>
      <dd>
        <WorkList work={schedule} of={{ kind: "schedule", name: schedule.name }} cluster={schedule.cluster} />
      </dd>
      <dt>If a run fails</dt>
      <dd>
        notifies <Notified notify={schedule.notify} />
      </dd>
    </dl>
  );
}

function NextTimes({ schedule: { name, enabled, time_zone } }: { schedule: Schedule }) {
  const query = useQuery(scheduleStates);
  const zone = time_zone ?? "UTC";
  const { times = [], waiting = 0 } = query.data?.find((one) => one.name === name) ?? {};
  return (
    <Section title={`Next times (${zone})`}>
      <Loaded query={query} lines={5}>
        {() => (
          <div className="card pad stack">
            {enabled === false && <p>The schedule is disabled, so nothing runs at these times.</p>}
            {waiting > 0 && <p>{plural(waiting, "run is", "runs are")} overdue, and waiting to start.</p>}
            <TimeList times={times} zone={zone} />
          </div>
        )}
      </Loaded>
    </Section>
  );
}
