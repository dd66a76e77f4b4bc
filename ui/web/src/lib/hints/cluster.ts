import type { Hints } from "./hint";

export const cluster: Hints = {
  follow: {
    label: "Follow EC2 instances",
    hint: "Instances with a tag become hosts of this cluster automatically. Leave this empty to add hosts yourself.",
  },
  "follow.ec2_profile": "The account and the region in which the instances are.",
  "follow.ssh_profile": "How to log in to these hosts. Without a profile, no scripts run on them.",
  "follow.tag": "",
};
