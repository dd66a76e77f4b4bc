import { queryOptions } from "@tanstack/react-query";
import { api, must } from "./client";

/** The tasks of a stored Fabric script. They are read again when the file changes. */
export function fileTasks(name: string) {
  return queryOptions({
    queryKey: ["file", "one", name, "tasks"],
    queryFn: () => must(api.GET("/api/v1/files/{name}/tasks", { params: { path: { name } } })),
  });
}

/** The tasks of a Fabric script in a project's newest version. Without a `path`, the peer looks for the usual names. */
export function projectTasks(name: string, path: string | undefined) {
  return queryOptions({
    queryKey: ["project", "one", name, "tasks", path],
    queryFn: () =>
      must(api.GET("/api/v1/projects/{name}/tasks", { params: { path: { name }, query: path ? { path } : {} } })),
  });
}
