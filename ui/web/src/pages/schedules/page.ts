import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { schedulePath } from "../../lib/navigation/paths";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/schedules", Content: later(all, (m) => m.Schedules) },
    { path: "/schedules/:name", Content: later(all, (m) => m.SchedulePage) },
    {
      path: "/admin/schedules/:name",
      Content: later(
        () => import("./form/ScheduleForm"),
        (m) => m.ScheduleEditor,
      ),
    },
  ],
  menu: [
    {
      to: "/schedules",
      text: "Schedules",
      tabOf: "/jobs",
      more: "cron times",
      under: ["/admin/schedules"],
    },
  ],
  things: [
    things(objects("schedule"), (one: Schemas["Schedule"]) => [
      { to: schedulePath(one.name), text: one.name, what: "schedule", more: one.description },
    ]),
  ],
};
