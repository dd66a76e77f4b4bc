import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { mbeansPath } from "../../lib/navigation/paths";
import type { Need } from "../../lib/plane/rights";

const name = encodeURIComponent;

export const page: Page = {
  routes: [
    {
      path: "/hosts/:name",
      Content: later(
        () => import("./HostPage"),
        (m) => m.HostPage,
      ),
    },
  ],
  things: [
    things(objects("node"), (one: Schemas["Node"]) => [
      { to: `/hosts/${name(one.name)}`, text: one.name, what: "host", more: `node ${one.cluster} ${one.hostname}` },
      ...(one.jvms ?? []).map((jvm) => ({
        to: mbeansPath({ node: one.name, jvm }),
        text: `${one.name} / ${jvm}`,
        what: "JVM",
        more: "MBeans",
        needs: ["operator", { node: one.name }] satisfies Need,
      })),
    ]),
  ],
};
