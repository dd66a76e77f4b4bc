import type { Page } from "../../app/page";
import { Fleet } from "./Fleet";

/** The first page. It is part of the main file, so that it appears at once. */
export const page: Page = {
  routes: [{ path: "/", Content: Fleet }],
  menu: [
    {
      to: "/",
      text: "Fleet",
      icon: "node",
      key: "hnc",
      more: "home overview hosts nodes clusters scaling autoscaling",
      under: ["/hosts", "/nodes", "/clusters", "/scaling", "/admin/nodes", "/admin/scaling-policies"],
    },
  ],
};
