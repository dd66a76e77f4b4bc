import { useQuery } from "@tanstack/react-query";
import { taskFiles } from "../../api/queries";
import { useMayOperate } from "../../api/rights";
import { Icon } from "../../components/Icon";
import { bytesText } from "../../lib/graphs/value";
import { BASE_PATH } from "../../lib/plane/basePath";
import type { Task } from "./TaskTerminal";
import "./TaskFiles.css";

/** The types of actions that can leave files behind. The tasks of others are not asked for them. */
const WITH_FILES = new Set(["ansible", "fabric"]);

/** The files that a task has left behind, such as those that a script fetched from its host. */
export function TaskFiles({ task }: { task: Task }) {
  const mayRead = useMayOperate(task);
  const files = useQuery({ ...taskFiles(task.id), enabled: mayRead && WITH_FILES.has(task.type) }).data ?? [];
  return (
    files.length > 0 && (
      <ul className="files" aria-label="Files">
        {files.map(({ name, bytes }) => (
          <li key={name}>
            <a
              className="link"
              href={`${BASE_PATH}/api/v1/tasks/${task.id}/files/${encodeURIComponent(name)}`}
              download={name.split("/").pop()}
            >
              <Icon name="download" size={13} /> {name}
            </a>{" "}
            <span className="quiet small num">{bytesText(bytes)}</span>
          </li>
        ))}
      </ul>
    )
  );
}
