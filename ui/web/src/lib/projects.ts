/** Makes actions from the scripts of a project. */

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

/** A new action for a script, or for one task of a fabfile. */
export function actionFor(project: string, script: Script, task?: string): Record<string, unknown> {
  const what = task ?? script.path.replace(/^.*\//, "").replace(/\.\w+$/, "");
  const name = `${project}-${what}`.toLowerCase().replace(/[^a-z0-9._-]+/g, "-");
  return { name, project, ...script, ...(task && { tasks: [task] }) };
}
