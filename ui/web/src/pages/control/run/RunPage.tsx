import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link, useParams } from "react-router";
import { ApiError } from "../../../api/client";
import { run as runQuery } from "../../../api/queries";
import { useMay } from "../../../api/rights";
import { Icon } from "../../../components/Icon";
import { Badge, Empty, Head, Loaded, Trouble, Wait } from "../../../components/parts";
import { placesOfRun } from "../../../lib/plane/rights";
import { isAsking, NEEDS_ANSWER, runState } from "../../../lib/runs/questions";
import { awaited, isTerminal } from "../../../lib/runs/runs";
import { Approval } from "./Approval";
import { CancelRun, PauseRun } from "./actions";
import { Details } from "./Details";
import { RunAgain } from "./RunAgain";
import { RunTasks } from "./RunTasks";
import { Steps } from "./Steps";
import { Summary } from "./Summary";
import { useTasks } from "./useTasks";

const CRUMBS = [{ to: "/runs", text: "Runs" }];

/** One run: what it does, and the output of all hosts side by side. */
export function RunPage() {
  const id = Number(useParams().id);
  const query = useQuery(runQuery(id));
  const { list, first, isRead } = useTasks(id);
  const mayRun = useMay("operator", placesOfRun(query.data ?? {}, list));
  const [search, setSearch] = useState("");
  const run = query.data;
  if (query.error instanceof ApiError && query.error.status === 404) {
    return (
      <>
        <Head title={`Run ${id}`} crumbs={CRUMBS} />
        <Empty title="There is no such run. It may have been deleted." />
      </>
    );
  }
  if (!run) {
    return query.isError ? <Trouble error={query.error} /> : <Wait lines={6} />;
  }
  const ordered = [...list].sort((a, b) => a.step - b.step || a.id - b.id);
  const state = ordered.some(isAsking) ? NEEDS_ANSWER : runState(run);
  return (
    <>
      <Head
        title={`Run ${run.id}`}
        crumbs={CRUMBS}
        actions={
          <>
            {isTerminal(run) && (
              <Button component={Link} to={`/sessions/${run.id}`} leftSection={<Icon name="terminal" size={14} />}>
                See what happened
              </Button>
            )}
            {mayRun && run.state === "running" && !isTerminal(run) && <PauseRun run={run} />}
            {mayRun && run.state === "running" && <CancelRun run={run} />}
            {mayRun && run.state !== "running" && !isTerminal(run) && (
              <RunAgain key={run.id} run={run} tasks={isRead ? list : undefined} />
            )}
          </>
        }
      >
        <span role="status">
          <Badge state={state} />{" "}
          {run.paused && run.state === "running" && state !== "paused" && <Badge state="paused" />}
        </span>
      </Head>
      <Summary run={run} tasks={ordered} />
      <Approval run={run} />
      {run.steps.length === 1 &&
        !isTerminal(run) &&
        !awaited(run) &&
        run.steps.map((step) => <Details key={run.id} step={step} />)}
      {run.steps.length > 1 && <Steps run={run} />}
      {!isTerminal(run) && (
        <Loaded query={first}>
          {() => <RunTasks run={run} tasks={ordered} search={search} onSearch={setSearch} />}
        </Loaded>
      )}
    </>
  );
}
