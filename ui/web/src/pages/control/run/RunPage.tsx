import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { lazy, Suspense } from "react";
import { Link, useParams } from "react-router";
import { ApiError } from "../../../api/client";
import { objects, run as runQuery } from "../../../api/queries";
import { useMay } from "../../../api/rights";
import { Icon } from "../../../components/Icon";
import { Badge, Empty, Head, Loaded, NotLoaded } from "../../../components/parts";
import { isReadOn } from "../../../lib/fleet/fleet";
import { placesOfRun } from "../../../lib/plane/rights";
import { failedCheck } from "../../../lib/runs/overview/grid";
import { titleOf } from "../../../lib/runs/overview/outcome";
import { runState } from "../../../lib/runs/questions";
import { hasUnfinishedRollback, isTerminal } from "../../../lib/runs/runs";
import { withOutcome } from "../../../lib/tone";
import { deliveryOf, isMessage, receiverOf } from "../../../lib/triggers/messages";
import type { Run } from "../Runs";
import type { Task } from "../TaskTerminal";
import { Approval } from "./Approval";
import { CancelRun, PauseRun, RollBack } from "./actions";
import { Overview } from "./Overview";
import { RunAgain } from "./RunAgain";
import { Summary } from "./Summary";
import { useTasks } from "./useTasks";

const RunGraph = lazy(() => import("./RunGraph"));

const CRUMBS = [{ to: "/runs", text: "Runs" }];

/** One run: how it went, its hosts and steps, and their output. */
export function RunPage() {
  const id = Number(useParams().id);
  return <OneRun key={id} id={id} />;
}

function OneRun({ id }: { id: number }) {
  const query = useQuery(runQuery(id));
  const run = query.data;
  const { list, first, isRead } = useTasks(id, run?.state);
  const mayRun = useMay("operator", placesOfRun(run ?? {}, list));
  if (query.error instanceof ApiError && query.error.status === 404) {
    return (
      <>
        <Head title={`Run ${id}`} crumbs={CRUMBS} />
        <Empty title="There is no such run. It may have been deleted." />
      </>
    );
  }
  if (!run) {
    return <NotLoaded query={query} lines={6} />;
  }
  const state = runState(run);
  return (
    <>
      <Head
        title={isMessage(run) ? `Message to ${receiverOf(run)}` : titleOf(run, list)}
        crumbs={isMessage(run) ? [{ to: "/notifications", text: "Receivers" }] : CRUMBS}
        actions={
          <>
            {isTerminal(run) && (
              <Button component={Link} to={`/sessions/${run.id}`} leftSection={<Icon name="terminal" size={14} />}>
                See what happened
              </Button>
            )}
            {mayRun && run.state === "running" && !isTerminal(run) && <PauseRun run={run} />}
            {mayRun && run.state === "running" && <CancelRun run={run} />}
            {mayRun && run.cluster && hasUnfinishedRollback(run) && <RollBack cluster={run.cluster} job={run.job} />}
            {mayRun && run.state !== "running" && !isTerminal(run) && (
              <RunAgain run={run} tasks={isRead ? list : undefined} />
            )}
          </>
        }
      >
        <Badge
          state={withOutcome(state, run.outcome)}
          text={isMessage(run) ? deliveryOf(run, list[0]).text : `Run ${run.id}`}
        />
      </Head>
      <span className="sr" role="status">
        {run.outcome ?? state.replaceAll("-", " ")}
      </span>
      <Summary run={run} tasks={list} />
      <Approval run={run} />
      {!isTerminal(run) && <Loaded query={first}>{() => <Overview run={run} tasks={list} />}</Loaded>}
      {run.cluster && !isMessage(run) && (run.job || run.steps.length > 1) && (
        <Load run={run} cluster={run.cluster} tasks={list} />
      )}
    </>
  );
}

/** The graph, if a check has failed or the cluster's CPU is measured. */
function Load({ run, cluster, tasks }: { run: Run; cluster: string; tasks: Task[] }) {
  const check = failedCheck(run, tasks);
  const maySee = useMay("viewer", { cluster });
  const counters = useQuery({ ...objects("counter"), enabled: maySee }).data;
  return (
    maySee &&
    (check || counters?.some((counter) => counter.type === "linux" && isReadOn(counter, cluster))) && (
      <Suspense>
        <RunGraph run={run} check={check} cluster={cluster} />
      </Suspense>
    )
  );
}
