import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/run", Content: later(all, (m) => m.NewRun) },
    { path: "/runs", Content: later(all, (m) => m.Runs) },
    { path: "/runs/:id", Content: later(all, (m) => m.RunPage) },
    { path: "/tasks", Content: later(all, (m) => m.Tasks) },
    { path: "/tasks/:id", Content: later(all, (m) => m.TaskPage) },
  ],
  menu: [
    {
      to: "/runs",
      text: "Activity",
      icon: "runs",
      group: "Runs",
      key: "r",
      more: "commands executions",
      under: ["/run", "/tasks"],
    },
    { to: "/admin/actions", text: "Actions", icon: "run", group: "Runs", key: "a" },
  ],
  found: [
    { to: "/tasks", text: "Tasks", what: "page" },
    { to: "/run", text: "Run a command", what: "page", needs: ["operator", "somewhere"] },
  ],
  things: [
    things(objects("action"), (one: Schemas["Action"]) => [
      { to: `/admin/actions/${encodeURIComponent(one.name)}`, text: one.name, what: "action", more: one.description },
    ]),
  ],
};
