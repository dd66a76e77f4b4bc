import { later, type Page } from "../../app/page";

export const page: Page = {
  routes: [
    {
      path: "/notifications",
      Content: later(
        () => import("./Notifications"),
        (m) => m.Notifications,
      ),
    },
  ],
  menu: [
    {
      to: "/notifications",
      text: "Notifications",
      tabOf: "/triggers",
      more: "receivers contact points notify Slack Teams Mattermost Telegram PagerDuty Opsgenie Alertmanager webhook email SMTP",
    },
  ],
};
