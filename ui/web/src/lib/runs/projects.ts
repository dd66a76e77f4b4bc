/** Makes actions from the scripts of a project. */

import { freeName } from "../triggers/names";

interface File {
  path: string;
  tool?: string | null;
}

/** What an action needs to run a file of a project. */
export interface Script {
  type: string;
  path: string;
  /** Where the tool starts, if not in the root. */
  directory?: string;
}

const folderOf = (path: string) => path.split("/").slice(0, -1).join("/");

/** The scripts among the files. Each starts where a person would start its tool. */
export function scriptsOf(files: readonly File[]): Script[] {
  const configured = files.filter(({ path }) => /(^|\/)ansible\.cfg$/.test(path)).map(({ path }) => folderOf(path));
  return files.flatMap(({ path: file, tool: type }) => {
    if (!type) {
      return [];
    }
    const path = file.replace(/\/__init__\.py$/, "");
    const above = configured.filter((folder) => path.startsWith(`${folder}/`)).sort((a, b) => b.length - a.length);
    const directory = type === "fabric" ? folderOf(path) : type === "ansible" ? above[0] : "";
    return [{ type, path, ...(directory && { directory }) }];
  });
}

/** A task of a fabfile. An argument without `default` needs a value. */
export interface Task {
  name: string;
  arguments?: { name: string; default?: string | null }[];
}

/** A new action for a script, or for one task of a fabfile. */
export function actionFor(project: string, script: Script, task: Task | undefined, taken: readonly string[]) {
  const what = task?.name ?? script.path.replace(/^.*\//, "").replace(/\.\w+$/, "");
  const name = freeName(`${project}-${what}`.toLowerCase().replace(/[^a-z0-9._-]+/g, "-"), taken);
  const action = { name, project, ...script };
  return task ? withTask(action, task) : action;
}

/** A Fabric action that also runs `task`. It asks for the arguments that the task needs. */
export function withTask<A extends Record<string, unknown>>(action: A, task: Task) {
  const { tasks = [], parameters = [] } = action as { tasks?: string[]; parameters?: { name: string }[] };
  const asked = parameters.map(({ name }) => name);
  const needed = (task.arguments ?? []).filter((one) => typeof one.default !== "string" && !asked.includes(one.name));
  const all = [...parameters, ...needed.map(({ name }) => ({ name, required: true }))];
  return { ...action, tasks: [...tasks, task.name], ...(all.length > 0 && { parameters: all }) };
}
