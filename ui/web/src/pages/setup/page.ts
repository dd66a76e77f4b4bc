import { later, type Page } from "../../app/page";
import { ADD_HOSTS, WATCH } from "../../lib/setup/paths";

const add = () => import("./AddHosts");
const watch = () => import("./Watch");

/** The way from addresses to hosts with graphs and triggers. */
export const page: Page = {
  routes: [
    { path: ADD_HOSTS, Content: later(add, (m) => m.AddHosts) },
    { path: WATCH, Content: later(watch, (m) => m.Watch) },
  ],
  found: [
    {
      to: ADD_HOSTS,
      text: "Add hosts",
      what: "page",
      more: "import inventory ansible",
      needs: ["admin", "everywhere"],
    },
  ],
};
