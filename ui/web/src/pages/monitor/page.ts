import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";

const name = encodeURIComponent;

export const page: Page = {
  routes: [
    {
      path: "/monitor",
      Content: later(
        () => import("./Monitor"),
        (m) => m.Monitor,
      ),
    },
  ],
  menu: [
    {
      to: "/monitor",
      text: "Explore",
      tabOf: "/dashboards",
      key: "m",
      more: "monitoring graphs counters samples metrics promql query compare",
    },
  ],
  things: [
    things(objects("counter"), (one: Schemas["Counter"]) => [
      {
        to: `/monitor?cluster=${name(one.clusters[0] === "*" ? "" : (one.clusters[0] ?? ""))}&counter=${name(one.name)}`,
        text: one.name,
        what: "counter",
        more: one.description,
      },
    ]),
  ],
};
