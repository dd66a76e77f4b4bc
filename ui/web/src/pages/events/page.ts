import { later, type Page } from "../../app/page";

export const page: Page = {
  routes: [
    {
      path: "/events",
      Content: later(
        () => import("./Events"),
        (m) => m.Events,
      ),
    },
  ],
  menu: [{ to: "/events", text: "Audit log", tabOf: "/peers", key: "e", more: "events" }],
};
