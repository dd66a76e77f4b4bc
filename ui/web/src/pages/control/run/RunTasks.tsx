import { SegmentedControl, TextInput } from "@mantine/core";
import { Link } from "react-router";
import { useQueryString } from "../../../components/hooks/useQueryString";
import { Badge, Empty, Meter, Section } from "../../../components/parts";
import { countText } from "../../../lib/graphs/value";
import { taskState } from "../../../lib/runs/questions";
import { failedFirst, hasEnded, hostText, shortfallTexts, tasksOf } from "../../../lib/runs/runs";
import type { Run } from "../Runs";
import { type Task, TaskTerminal } from "../TaskTerminal";
import { GroupedOutput } from "./GroupedOutput";
import { TASKS_READ } from "./useTasks";

/** At most this many terminals are open at once; the other tasks are links. */
const OPEN_MAX = 24;

/** Which tasks are shown, by the word that the address has for them. */
const CHOICES = [
  { value: "all", label: "All" },
  { value: "going", label: "Running" },
  { value: "failed", label: "Failed" },
];

const VIEWS = [
  { value: "each", label: "Side by side" },
  { value: "grouped", label: "Grouped" },
];

function isChosen({ state }: Pick<Task, "state">, only: string): boolean {
  return only === "all" || (only === "failed" ? hasEnded(state) && state !== "succeeded" : !hasEnded(state));
}

/** The output of all tasks of a run. With several tasks some can be chosen, and all be searched. */
export function RunTasks({
  run,
  tasks,
  search,
  onSearch,
}: {
  run: Run;
  tasks: Task[];
  search: string;
  onSearch: (text: string) => void;
}) {
  const { params, change } = useQueryString();
  const only = params.get("only") ?? "all";
  // Only the grouped view searches tasks whose terminals are not open.
  const mustGroup = search !== "" && tasks.length > OPEN_MAX;
  const isGrouped = mustGroup || params.get("view") === "grouped";
  return (
    <>
      <div className="row">
        {tasksOf(run).total > 1 && (
          <>
            <Progress run={run} lost={tasks.filter(({ state }) => state === "lost").length} />
            <SegmentedControl
              size="xs"
              aria-label="Which tasks"
              data={CHOICES}
              value={only}
              onChange={(value) => change({ only: value === "all" ? null : value }, true)}
            />
            <SegmentedControl
              size="xs"
              aria-label="View"
              data={VIEWS}
              disabled={mustGroup}
              value={isGrouped ? "grouped" : "each"}
              onChange={(value) => change({ view: value === "each" ? null : value }, true)}
            />
            <TextInput
              size="xs"
              w={200}
              className="push"
              aria-label="Search in all outputs"
              placeholder="Search in all outputs…"
              value={search}
              onChange={(event) => onSearch(event.currentTarget.value)}
            />
          </>
        )}
      </div>
      {isGrouped ? (
        <GroupedOutput run={run} tasks={tasks} search={search} isChosen={(group) => isChosen(group, only)} />
      ) : (
        <SideBySide tasks={tasks} only={only} search={search} />
      )}
      {!isGrouped && tasks.length >= TASKS_READ && tasksOf(run).total > tasks.length && (
        <p className="quiet">
          Only {countText(tasks.length)} of {countText(tasksOf(run).total)} tasks are listed here.{" "}
          <Link className="link" to={`/tasks?run=${run.id}`}>
            All tasks
          </Link>
        </p>
      )}
    </>
  );
}

function SideBySide({ tasks, only, search }: { tasks: Task[]; only: string; search: string }) {
  const chosen = failedFirst(tasks.filter((task) => isChosen(task, only)));
  const hasSteps = tasks.some(({ step }) => step > 0);
  return (
    <>
      {chosen.length === 0 ? (
        <Empty title={tasks.length === 0 ? "Its tasks have not been created yet." : "No task matches."} />
      ) : (
        <div className={chosen.length === 1 ? "terms one" : "terms"}>
          {chosen.slice(0, OPEN_MAX).map((task) => (
            <TaskTerminal key={task.id} task={task} search={search} showsStep={hasSteps} />
          ))}
        </div>
      )}
      {chosen.length > OPEN_MAX && <Others tasks={chosen.slice(OPEN_MAX)} />}
    </>
  );
}

function Progress({ run, lost }: { run: Run; lost: number }) {
  const { total, ended, failed, notBegun } = tasksOf(run);
  return (
    <>
      <span style={{ width: 140 }}>
        <Meter
          part={(ended - notBegun) / total}
          bad={failed / total}
          tone={run.state === "running" ? "busy" : "ok"}
          label={`${ended} of ${total} tasks have ended`}
        />
      </span>
      <span className="num small quiet">{[`${ended} of ${total} ended`, ...shortfallTexts(run, lost)].join(", ")}</span>
    </>
  );
}

function Others({ tasks }: { tasks: Task[] }) {
  return (
    <Section title={`${tasks.length} more tasks`}>
      <div className="row">
        {tasks.map((task) => (
          <Link key={task.id} to={`/tasks/${task.id}`}>
            <Badge state={taskState(task)} text={hostText(task)} />
          </Link>
        ))}
      </div>
    </Section>
  );
}
