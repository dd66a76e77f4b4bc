import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { jobPath } from "../../lib/navigation/paths";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/jobs", Content: later(all, (m) => m.Jobs) },
    { path: "/jobs/:name", Content: later(all, (m) => m.JobPage) },
    {
      path: "/admin/jobs/:name",
      Content: later(
        () => import("./JobForm"),
        (m) => m.JobEditor,
      ),
    },
  ],
  menu: [
    {
      to: "/jobs",
      text: "Jobs",
      icon: "job",
      key: "ja",
      more: "releases pipelines webhooks schedules cron times actions scripts playbooks",
      under: ["/admin/jobs", "/schedules", "/admin/schedules", "/actions", "/admin/actions"],
    },
  ],
  things: [
    things(objects("job"), (one: Schemas["Job"]) => [
      { to: jobPath(one.name), text: one.name, what: "job", more: one.description },
    ]),
  ],
};
