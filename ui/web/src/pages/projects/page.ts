import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { projectPath } from "../../lib/navigation/paths";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/projects", Content: later(all, (m) => m.Projects) },
    { path: "/projects/:name", Content: later(all, (m) => m.ProjectPage) },
  ],
  menu: [
    {
      to: "/projects",
      text: "Projects",
      tabOf: "/jobs",
      more: "git repositories fabfiles playbooks manifests",
      under: ["/admin/projects"],
    },
  ],
  things: [
    things(objects("project"), (one: Schemas["Project"]) => [
      { to: projectPath(one.name), text: one.name, what: "project", more: one.description },
    ]),
  ],
};
