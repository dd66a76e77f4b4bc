import { later, type Page } from "../../app/page";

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
      text: "Runs",
      icon: "runs",
      key: "r",
      more: "activity commands executions",
      under: ["/run", "/tasks"],
    },
  ],
  found: [
    { to: "/tasks", text: "Tasks", what: "page" },
    { to: "/run", text: "Run a command", what: "page", needs: ["operator", "somewhere"] },
  ],
};
