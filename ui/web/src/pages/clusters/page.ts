import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, moved, type Page, things } from "../../app/page";
import { clusterPath } from "../../lib/navigation/paths";

export const page: Page = {
  routes: [
    { path: "/clusters", Content: moved("/admin/clusters") },
    {
      path: "/clusters/:name",
      Content: later(
        () => import("."),
        (m) => m.ClusterPage,
      ),
    },
  ],
  menu: [
    {
      to: "/admin/clusters",
      text: "Clusters",
      tabOf: "/",
      key: "c",
      under: ["/clusters"],
    },
  ],
  things: [
    things(objects("cluster"), (one: Schemas["Cluster"]) => [
      { to: clusterPath(one.name), text: one.name, what: "cluster", more: one.description },
    ]),
  ],
};
