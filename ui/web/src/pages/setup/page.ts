import { later, type Page } from "../../app/page";
import { GUIDES } from "../../lib/setup/guides";
import { ADD_HOSTS, ADD_JVM, ADD_SERVER, ADD_WEBSITE, WATCH, WATCH_JVM } from "../../lib/setup/paths";

const add = () => import("./AddHosts");
const watch = () => import("./Watch");
const addJvm = () => import("./jvm/AddJvm");
const watchJvm = () => import("./jvm/WatchJvm");
const addWebsite = () => import("./AddWebsite");
const addServer = () => import("./server/AddServer");

/** The way from addresses to hosts, JVMs, websites and databases with graphs and triggers. */
export const page: Page = {
  routes: [
    { path: ADD_HOSTS, Content: later(add, (m) => m.AddHosts) },
    { path: WATCH, Content: later(watch, (m) => m.Watch) },
    { path: ADD_JVM, Content: later(addJvm, (m) => m.AddJvm) },
    { path: WATCH_JVM, Content: later(watchJvm, (m) => m.WatchJvm) },
    { path: ADD_WEBSITE, Content: later(addWebsite, (m) => m.AddWebsite) },
    { path: ADD_SERVER, Content: later(addServer, (m) => m.AddServer) },
  ],
  found: GUIDES.map((guide) => ({ ...guide, what: "page" })),
};
