import { later, type Page } from "../../app/page";

export const page: Page = {
  routes: [
    {
      path: "/hosts/:name/terminal",
      Content: later(
        () => import("./TerminalPage"),
        (m) => m.TerminalPage,
      ),
    },
    {
      path: "/sessions",
      Content: later(
        () => import("./Sessions"),
        (m) => m.Sessions,
      ),
    },
    {
      path: "/sessions/:id",
      Content: later(
        () => import("./SessionPage"),
        (m) => m.SessionPage,
      ),
    },
  ],
  menu: [
    {
      to: "/sessions",
      text: "Sessions",
      tabOf: "/runs",
      key: "i",
      more: "terminals recordings ssh shells",
    },
  ],
};
