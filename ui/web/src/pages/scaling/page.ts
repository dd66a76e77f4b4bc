import { later, type Page } from "../../app/page";
import { SET_UP_SCALING } from "../../lib/navigation/paths";

const setUp = () => import("./SetUp");

export const page: Page = {
  routes: [{ path: SET_UP_SCALING, Content: later(setUp, (m) => m.SetUp) }],
  found: [
    {
      to: SET_UP_SCALING,
      text: "Set up scaling",
      what: "page",
      more: "autoscaling pool standby",
      needs: ["admin", "everywhere"],
    },
  ],
};
