import { later, type Page } from "../../app/page";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/run", Content: later(all, (m) => m.NewRun) },
    { path: "/runs", Content: later(all, (m) => m.Runs) },
    { path: "/runs/:id", Content: later(all, (m) => m.RunPage) },
    { path: "/tasks/:id", Content: later(all, (m) => m.TaskPage) },
  ],
  menu: [
    {
      to: "/runs",
      text: "Runs",
      icon: "runs",
      key: "r",
      more: "activity commands executions tasks",
      under: ["/run", "/tasks"],
    },
  ],
  found: [{ to: "/run", text: "Run a command", what: "page", needs: ["operator", "somewhere"] }],
};
