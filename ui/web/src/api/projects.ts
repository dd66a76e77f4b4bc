import { queryOptions } from "@tanstack/react-query";
import { BASE_PATH } from "../lib/plane/basePath";
import { all, api, must, type Schemas } from "./client";

/** The versions of each project, and how it was last fetched. */
export const projectStates = queryOptions({
  queryKey: ["project", "list", "states"],
  queryFn: () => all<Schemas["ProjectState"]>("/api/v1/project-states"),
});

export function projectFiles(name: string, version: number) {
  return queryOptions({
    queryKey: ["project", "one", name, "files", version],
    queryFn: () => must(api.GET("/api/v1/projects/{name}/files", { params: { path: { name }, query: { version } } })),
  });
}

/** Where a version is downloaded, or one of its files. */
export function contentUrl(name: string, version: number, path?: string): string {
  const search = new URLSearchParams({ version: String(version), ...(path && { path }) });
  return `${BASE_PATH}/api/v1/projects/${encodeURIComponent(name)}/content?${search}`;
}
