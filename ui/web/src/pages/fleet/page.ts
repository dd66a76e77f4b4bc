import { moved, type Page } from "../../app/page";
import { Fleet } from "./Fleet";

/** The first page. It is part of the main file, so that it appears at once. */
export const page: Page = {
  routes: [
    { path: "/", Content: Fleet },
    { path: "/hosts", Content: moved("/") },
    { path: "/admin/nodes", Content: moved("/") },
  ],
  menu: [
    {
      to: "/",
      text: "Fleet",
      tab: "Hosts",
      icon: "node",
      key: "hn",
      more: "home overview hosts nodes",
      under: ["/hosts", "/nodes", "/admin/nodes"],
    },
  ],
};
