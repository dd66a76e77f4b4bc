import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, moved, type Page, things } from "../../app/page";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/triggers", Content: later(all, (m) => m.Triggers) },
    { path: "/triggers/:name", Content: later(all, (m) => m.TriggerPage) },
    { path: "/admin/maintenance-windows", Content: later(all, (m) => m.Mutes) },
    { path: "/admin/triggers", Content: moved("/triggers") },
    {
      path: "/admin/triggers/:name",
      Content: later(
        () => import("./form/TriggerEditor"),
        (m) => m.TriggerEditor,
      ),
    },
  ],
  menu: [
    {
      to: "/triggers",
      text: "Triggers",
      icon: "trigger",
      group: "Watch",
      key: "t",
      under: ["/admin/triggers"],
      more: "alerts firing rules conditions",
    },
    { to: "/admin/maintenance-windows", text: "Mutes", tabOf: "/triggers", more: "maintenance silence" },
  ],
  things: [
    things(objects("trigger"), (one: Schemas["Trigger"]) => [
      { to: `/triggers/${encodeURIComponent(one.name)}`, text: one.name, what: "trigger", more: one.description },
    ]),
  ],
};
