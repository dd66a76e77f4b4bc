import { objects } from "../../api/queries";
import { later, type Page, things } from "../../app/page";
import { type Action, actionPath } from "../../lib/runs/actions";

const all = () => import("./ActionPage");

export const page: Page = {
  routes: [{ path: "/actions/:name", Content: later(all, (m) => m.ActionPage) }],
  things: [
    things(objects("action"), (one: Action) => [
      { to: actionPath(one.name), text: one.name, what: "action", more: one.description },
    ]),
  ],
};
