import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { ALERTS } from "../../lib/navigation/paths";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/triggers", Content: later(all, (m) => m.Triggers) },
    { path: "/triggers/:name", Content: later(all, (m) => m.TriggerPage) },
    { path: "/admin/maintenance-windows", Content: later(all, (m) => m.Mutes) },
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
      tabOf: ALERTS,
      key: "t",
      under: ["/admin/triggers"],
      more: "rules conditions",
    },
  ],
  things: [
    things(objects("trigger"), (one: Schemas["Trigger"]) => [
      { to: `/triggers/${encodeURIComponent(one.name)}`, text: one.name, what: "trigger", more: one.description },
    ]),
  ],
};
