import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { fileTasks, projectTasks } from "../../api/fabric";
import { valueAt } from "../../lib/forms/pointer";
import { withTask } from "../../lib/runs/projects";
import { useNames } from "../hooks/useNames";
import { useSettled } from "../hooks/useSettled";
import { Icon } from "../Icon";
import { Words } from "../parts";
import type { FormState, Part } from "./field";
import { Lines } from "./TextInputs";

/** The input for the tasks of a Fabric action, with a button for each task that the peer finds in its script. */
export function FabricTaskLines(part: Part) {
  const { value, onChange } = part.state;
  const { data, error } = useTasks(value);
  return (
    <div className="stack whole" style={{ gap: 8 }}>
      <Lines {...part} />
      <div className="row tight">
        {data?.tasks.map((task) => (
          <Button
            key={task.name}
            size="compact-sm"
            fz={12}
            aria-label={`Add the task ${task.name}`}
            title={task.doc ?? undefined}
            leftSection={<Icon name="plus" size={12} />}
            onClick={() => onChange(withTask(value, task))}
          >
            {task.name}
          </Button>
        ))}
        {error && (
          <span className="quiet small">
            The tasks can't be listed: <Words text={error.message} />
          </span>
        )}
      </div>
    </div>
  );
}

/** The tasks of an action's project or stored file. Nothing is read for a name that is only half typed. */
function useTasks(action: FormState["value"]) {
  const text = (...path: string[]) => String(valueAt(action, path) ?? "");
  const [project, file] = [text("project"), text("fabfile", "file")];
  const path = useSettled(text("path"));
  const ofProject = useQuery({ ...projectTasks(project, path), enabled: useNames("project").includes(project) });
  const ofFile = useQuery({ ...fileTasks(file), enabled: useNames("file").includes(file) });
  return project ? ofProject : ofFile;
}
