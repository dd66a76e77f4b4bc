import { Button } from "@mantine/core";
import { useState } from "react";
import { Link } from "react-router";
import { api, must, type Schemas } from "../../api/client";
import { useMayOperate } from "../../api/rights";
import { sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { Badge, Words } from "../../components/parts";
import { Took } from "../../components/runs/Took";
import { Terminal } from "../../components/terminal/Terminal";
import { useOutput } from "../../components/terminal/useOutput";
import { taskState } from "../../lib/runs/questions";
import { hasEnded, hostText } from "../../lib/runs/runs";
import { TaskFiles } from "./TaskFiles";
import { TaskQuestion } from "./TaskQuestion";

export type Task = Schemas["Task"];

export function TaskTerminal({ task, search, showsStep }: { task: Task; search: string; showsStep?: boolean }) {
  const mayRun = useMayOperate(task);
  const output = useOutput(task);
  const [isAsking, setAsking] = useState(false);
  const cancel = () => must(api.POST("/api/v1/tasks/{id}/cancel", { params: { path: { id: task.id } } }));
  return (
    <Terminal
      task={task}
      output={output}
      search={search}
      head={
        <>
          <Link to={`/tasks/${task.id}`} style={{ fontWeight: 500 }}>
            {hostText(task)}
          </Link>
          <Badge bare state={taskState(task)} text={task.exit_code ? `exit ${task.exit_code}` : undefined} />
          <span className="quiet small">
            {showsStep && `step ${task.step + 1} · `}
            <Took begin={task.started} end={task.finished} />
          </span>
          {mayRun && !hasEnded(task.state) && (
            <Button
              size="compact-xs"
              h={24}
              aria-label={`Cancel the task on ${hostText(task)}`}
              disabled={task.cancel_requested}
              onClick={() => setAsking(true)}
            >
              {task.cancel_requested ? "Being cancelled" : "Cancel"}
            </Button>
          )}
        </>
      }
      reason={
        task.reason && task.failure?.type !== "exit-code" ? (
          <p className="term-reason">
            <Words text={task.reason} />
          </p>
        ) : undefined
      }
    >
      <Confirm
        open={isAsking}
        title={`Cancel the task on ${hostText(task)}?`}
        text="Its work may stay half done."
        verb="Cancel it"
        stay="Let it finish"
        onYes={() => cancel().catch(sayProblem)}
        onClose={() => setAsking(false)}
      />
      <TaskFiles task={task} />
      <TaskQuestion task={task} lines={output.lines} />
    </Terminal>
  );
}
