import type { Schemas } from "../../api/client";
import { peers } from "../../api/queries";
import { later, type Page, things } from "../../app/page";

export const page: Page = {
  routes: [
    {
      path: "/peers",
      Content: later(
        () => import("./Peers"),
        (m) => m.Peers,
      ),
    },
  ],
  menu: [
    {
      to: "/peers",
      text: "Settings",
      tab: "Control plane",
      icon: "peers",
      key: "p",
      more: "control plane peers leader backup",
      under: ["/admin/settings"],
    },
  ],
  things: [things(peers, (one: Schemas["Peer"]) => [{ to: "/peers", text: one.name, what: "peer", more: one.role }])],
};
