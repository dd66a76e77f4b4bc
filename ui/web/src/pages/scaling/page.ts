import { later, type Page } from "../../app/page";
import { SCALING, SET_UP_SCALING } from "../../lib/navigation/paths";

const list = () => import("./Policies");
const setUp = () => import("./SetUp");

/** All clusters that scale, and the way to another one. */
export const page: Page = {
  routes: [
    { path: SCALING, Content: later(list, (m) => m.Policies) },
    { path: SET_UP_SCALING, Content: later(setUp, (m) => m.SetUp) },
  ],
  menu: [
    {
      to: SCALING,
      text: "Scaling",
      tabOf: "/",
      more: "autoscaling policies machines",
      under: ["/admin/scaling-policies"],
    },
  ],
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
