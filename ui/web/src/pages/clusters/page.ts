import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { clusterPath } from "../../lib/navigation/paths";

export const page: Page = {
  routes: [
    {
      path: "/clusters/:name",
      Content: later(
        () => import("."),
        (m) => m.ClusterPage,
      ),
    },
  ],
  things: [
    things(objects("cluster"), (one: Schemas["Cluster"]) => [
      { to: clusterPath(one.name), text: one.name, what: "cluster", more: one.description },
    ]),
  ],
};
