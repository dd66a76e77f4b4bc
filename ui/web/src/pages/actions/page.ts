import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { type Action, actionPath } from "../../lib/runs/actions";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/actions", Content: later(all, (m) => m.Actions) },
    { path: "/actions/:name", Content: later(all, (m) => m.ActionPage) },
  ],
  menu: [
    {
      to: "/actions",
      text: "Actions",
      tabOf: "/jobs",
      key: "a",
      more: "jobs scripts playbooks",
      under: ["/admin/actions"],
    },
  ],
  things: [
    things(objects("action"), (one: Action) => [
      { to: actionPath(one.name), text: one.name, what: "action", more: one.description },
    ]),
  ],
};
