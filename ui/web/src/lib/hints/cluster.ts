import type { Hints } from "./hint";

export const cluster: Hints = {
  follow: {
    label: "Follow EC2 instances",
    hint: "Instances with a tag become hosts of this cluster by themselves. Leave this empty to add hosts yourself.",
  },
  "follow.ec2_profile": "Says in which account and region to look.",
  "follow.ssh_profile": "How to log in to these hosts. Without it, no scripts run on them.",
  "follow.tag": "",
};
