import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import {
  BUILT_IN_TITLES,
  builtInPath,
  dashboardPath,
  IMPORT_DASHBOARD,
  NEW_DASHBOARD,
} from "../../lib/dashboards/paths";

const all = () => import(".");
const editor = () => import("./edit");

export const page: Page = {
  routes: [
    { path: "/dashboards", Content: later(all, (m) => m.Dashboards) },
    { path: IMPORT_DASHBOARD, Content: later(all, (m) => m.Import) },
    { path: NEW_DASHBOARD, Content: later(editor, (m) => m.NewDashboard) },
    { path: "/dashboards/:name", Content: later(all, (m) => m.DashboardPage) },
    { path: "/dashboards/:name/edit", Content: later(editor, (m) => m.EditDashboard) },
    { path: builtInPath(":name"), Content: later(all, (m) => m.BuiltInPage) },
    { path: "/admin/dashboards/:name", Content: later(all, (m) => m.FromAdmin) },
  ],
  menu: [{ to: "/dashboards", text: "Dashboards", icon: "dashboard", key: "d", more: "panels" }],
  found: [
    { to: IMPORT_DASHBOARD, text: "Import from Grafana", what: "page", needs: ["admin", "somewhere"] },
    ...Object.entries(BUILT_IN_TITLES).map(([name, title]) => ({
      to: builtInPath(name),
      text: `${title} dashboard`,
      what: "built in",
    })),
  ],
  things: [
    things(objects("dashboard"), (one: Schemas["Dashboard"]) => [
      {
        to: dashboardPath(one.name),
        text: one.title || one.name,
        what: "dashboard",
        more: `${one.name} ${one.description ?? ""}`,
      },
    ]),
  ],
};
