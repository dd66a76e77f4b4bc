import type { Schemas } from "../../api/client";
import { KINDS, type Kind } from "../../api/kinds";
import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { listPath } from "../../lib/navigation/paths";
import { needToRead } from "../../lib/plane/rights";

const all = () => import(".");

export const page: Page = {
  routes: [
    { path: "/admin", Content: later(all, (m) => m.Admin) },
    { path: "/admin/:kind", Content: later(all, (m) => m.Objects) },
    { path: "/admin/:kind/:name", Content: later(all, (m) => m.ObjectPage) },
  ],
  menu: [
    {
      to: "/admin/counters",
      text: "Counters",
      tabOf: "/peers",
      more: "data sources metrics scripts exporters scrape collect",
    },
    { to: "/admin", text: "All configuration", tabOf: "/peers", more: "administration apply YAML" },
  ],
  found: Object.entries(KINDS).map(([kind, { title }]) => ({
    to: listPath(kind as Kind),
    text: title,
    what: "list",
    needs: needToRead(kind as Kind),
  })),
  things: [
    things(objects("file"), (one: Schemas["File"]) => [
      { to: `/admin/files/${encodeURIComponent(one.name)}`, text: one.name, what: "file" },
    ]),
  ],
};
