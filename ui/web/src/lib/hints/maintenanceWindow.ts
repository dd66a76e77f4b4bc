import type { Hints } from "./hint";

export const maintenanceWindow: Hints = {
  cluster: "Mutes all triggers of this cluster. Choose a cluster or a host.",
  node: { label: "Host", hint: "Mutes only this host." },
  from: "",
  to: { label: "Until" },
  reason: "",
};
