import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { schedulePath } from "../../lib/navigation/paths";

const all = () => import("./SchedulePage");

export const page: Page = {
  routes: [
    { path: "/schedules/:name", Content: later(all, (m) => m.SchedulePage) },
    {
      path: "/admin/schedules/:name",
      Content: later(
        () => import("./form/ScheduleForm"),
        (m) => m.ScheduleEditor,
      ),
    },
  ],
  things: [
    things(objects("schedule"), (one: Schemas["Schedule"]) => [
      { to: schedulePath(one.name), text: one.name, what: "schedule", more: one.description },
    ]),
  ],
};
