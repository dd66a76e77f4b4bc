import { later, type Page } from "../../app/page";
import { ADD_HOSTS, ADD_JVM, WATCH, WATCH_JVM } from "../../lib/setup/paths";

const add = () => import("./AddHosts");
const watch = () => import("./Watch");
const addJvm = () => import("./jvm/AddJvm");
const watchJvm = () => import("./jvm/WatchJvm");

/** The way from addresses to hosts and JVMs with graphs and triggers. */
export const page: Page = {
  routes: [
    { path: ADD_HOSTS, Content: later(add, (m) => m.AddHosts) },
    { path: WATCH, Content: later(watch, (m) => m.Watch) },
    { path: ADD_JVM, Content: later(addJvm, (m) => m.AddJvm) },
    { path: WATCH_JVM, Content: later(watchJvm, (m) => m.WatchJvm) },
  ],
  found: [
    {
      to: ADD_HOSTS,
      text: "Add hosts",
      what: "page",
      more: "import inventory ansible",
      needs: ["admin", "everywhere"],
    },
    { to: ADD_JVM, text: "Add a JVM", what: "page", more: "java jmx tomcat jolokia", needs: ["admin", "everywhere"] },
  ],
};
