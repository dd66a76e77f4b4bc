import { type Hints, withRare } from "./hint";

const RARE = ["peer_labels"];

export const node: Hints = withRare(RARE, {
  cluster: "The host gets the counters and triggers of this cluster.",
  hostname: { label: "Address", hint: "A DNS name or IP address that the peers can reach." },
  port: { label: "SSH port", hint: "Leave empty to use the port of the SSH profile." },
  ssh_profile: "How to log in. Without a profile, no scripts or commands run on this host.",
  jvms: "To read Java applications on this host, choose a JVM profile for each.",
  peer_labels: "If only some peers can reach this host, enter their labels, such as zone=eu-1.",
});
