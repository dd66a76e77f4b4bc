import { SegmentedControl, TextInput } from "@mantine/core";
import { useMemo, useState } from "react";
import { Link } from "react-router";
import { useQueryString } from "../../../components/hooks/useQueryString";
import { TaskTable } from "../../../components/runs/TaskTable";
import { countText } from "../../../lib/graphs/value";
import {
  firstShown,
  passes,
  rowsOf,
  type Shown,
  stepStates,
  TASKS_AT_ONCE,
  UNFOLDED_MAX,
} from "../../../lib/runs/overview/grid";
import { isAsking } from "../../../lib/runs/questions";
import { hostText, tasksOf } from "../../../lib/runs/runs";
import type { Run } from "../Runs";
import { type Task, TaskTerminal } from "../TaskTerminal";
import { Grid } from "./Grid";
import { GroupedOutput } from "./GroupedOutput";
import "./Overview.css";
import { Progress } from "./Progress";
import { StepFacts } from "./Steps";

/** Which rows are shown, by the word that the address has for them. */
const CHOICES = [
  { value: "all", label: "All" },
  { value: "going", label: "Running" },
  { value: "failed", label: "Failed" },
];

/** What the address asks the log to show. */
function chosenIn(params: URLSearchParams, { steps }: Run): Shown | null {
  const task = Number(params.get("task"));
  const step = Number(params.get("step")) - 1;
  return task > 0 ? { task } : steps[step] ? { step } : params.get("view") === "grouped" ? {} : null;
}

/** The grid of a run beside one log. `tasks` are ordered by id. */
export function Overview({ run, tasks }: { run: Run; tasks: Task[] }) {
  const { params, change } = useQueryString();
  const [search, setSearch] = useState("");
  const [host, setHost] = useState("");
  // The log follows the run only until somebody touches it: it must not change under a reader, or under a typed answer.
  const [held, setHeld] = useState<Shown | null>(null);
  const shown = chosenIn(params, run) ?? (search ? {} : (held ?? firstShown(run, tasks)));
  const hold = () => !search && setHeld(shown);
  const show = ({ task, step }: Shown) =>
    change({ task: task ? String(task) : null, step: step === undefined ? null : String(step + 1), view: null }, true);
  const rows = useMemo(() => rowsOf(run, tasks), [run, tasks]);
  const states = stepStates(run, rows);
  const only = params.get("only");
  const hasGrid = rows.length > 1 || run.steps.length > 1;
  const { total } = tasksOf(run);
  const task = tasks.find(({ id }) => id === shown.task);
  const step = task?.step ?? shown.step;
  const asking = tasks.filter((one) => isAsking(one) && one !== task);
  return (
    <div className="stack">
      {(total > 1 || run.rollout) && (
        <div className="row">
          <Progress run={run} tasks={tasks} />
          <TextInput
            size="xs"
            w={200}
            className="push"
            aria-label="Search in all outputs"
            placeholder="Search in all outputs…"
            value={search}
            onChange={(event) => {
              setSearch(event.currentTarget.value);
              show({});
            }}
          />
        </div>
      )}
      {asking[0] && (
        <p className="notice">
          <button type="button" className="linkish" onClick={() => asking[0] && show({ task: asking[0].id })}>
            Show the question of {hostText(asking[0])}
          </button>
          {asking.length > 1 && ` · ${countText(asking.length - 1)} more wait for an answer.`}
        </p>
      )}
      {params.get("view") === "tasks" && <TaskTable run={String(run.id)} />}
      <div className={hasGrid ? "run-overview" : "run-overview alone"}>
        {hasGrid && (
          <div className="stack">
            {(rows.length > UNFOLDED_MAX || only) && (
              <div className="row">
                <SegmentedControl
                  size="xs"
                  aria-label="Which hosts"
                  data={CHOICES}
                  value={only ?? "all"}
                  onChange={(value) => change({ only: value === "all" ? null : value }, true)}
                />
                <TextInput
                  size="xs"
                  w={130}
                  aria-label="Find a host"
                  placeholder="Find a host…"
                  value={host}
                  onChange={(event) => setHost(event.currentTarget.value)}
                />
              </div>
            )}
            <Grid
              run={run}
              rows={rows.filter((row) => passes(row, only) && row.name.includes(host.trim().toLowerCase()))}
              states={states}
              shown={shown}
              onShow={show}
            />
            {tasks.length >= TASKS_AT_ONCE && total > tasks.length && (
              <p className="quiet small">
                The grid has {countText(tasks.length)} of {countText(total)} tasks.{" "}
                <Link className="link" to="?view=tasks">
                  All tasks
                </Link>
              </p>
            )}
          </div>
        )}
        <section className="stack" aria-label="Output" onPointerDown={hold} onFocus={hold} onWheel={hold}>
          {task ? (
            <div className={hasGrid ? "terms tall" : "terms"}>
              <TaskTerminal key={task.id} task={task} search={search} showsStep={run.steps.length > 1} />
            </div>
          ) : (
            <GroupedOutput run={run} tasks={tasks} step={step} search={search} onShow={(task) => show({ task })} />
          )}
          {step !== undefined && <StepFacts run={run} index={step} state={states[step] ?? ""} />}
        </section>
      </div>
    </div>
  );
}
