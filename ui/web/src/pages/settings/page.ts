import { later, type Page } from "../../app/page";

export const page: Page = {
  routes: [
    {
      path: "/admin/settings",
      Content: later(
        () => import("./Settings"),
        (m) => m.SettingsPage,
      ),
    },
  ],
  menu: [
    {
      to: "/admin/ssh-profiles",
      text: "Connections and secrets",
      tabOf: "/peers",
      key: "s",
      more: "SSH profiles JVM profiles EC2 profiles machine profiles pools remote stores backup plans files keys passwords",
      under: [
        "/admin/jvm-profiles",
        "/admin/ec2-profiles",
        "/admin/machine-profiles",
        "/admin/secrets",
        "/admin/files",
        "/admin/remote-stores",
        "/admin/backup-plans",
      ],
    },
    {
      to: "/admin/users",
      text: "Access",
      tabOf: "/peers",
      key: "u",
      more: "users tokens groups roles identity providers OpenID Connect",
      under: ["/admin/tokens", "/admin/groups", "/admin/identity-providers"],
      needs: ["viewer", "everywhere"],
    },
  ],
  found: [{ to: "/admin/settings", text: "Settings of the control plane", what: "page", more: "retention" }],
};
