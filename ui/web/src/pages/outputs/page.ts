import { later, type Page } from "../../app/page";

export const page: Page = {
  routes: [
    {
      path: "/outputs",
      Content: later(
        () => import("./Outputs"),
        (m) => m.Outputs,
      ),
    },
  ],
  menu: [
    {
      to: "/outputs",
      text: "Last readings",
      tabOf: "/peers",
      key: "k",
      more: "checks outputs scripts last output failing",
    },
  ],
};
