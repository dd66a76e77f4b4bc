import { later, type Page } from "../../app/page";
import { ALERTS } from "../../lib/navigation/paths";

export const page: Page = {
  routes: [
    {
      path: ALERTS,
      Content: later(
        () => import("./Incidents"),
        (m) => m.Incidents,
      ),
    },
    {
      path: "/incidents/:id",
      Content: later(
        () => import("./IncidentPage"),
        (m) => m.IncidentPage,
      ),
    },
  ],
  menu: [
    {
      to: ALERTS,
      text: "Alerts",
      tab: "Incidents",
      icon: "bell",
      key: "l",
      under: ["/incidents"],
      more: "incidents firing paged acknowledge",
    },
  ],
};
