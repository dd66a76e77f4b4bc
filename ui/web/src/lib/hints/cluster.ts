import type { Hints } from "./hint";
import { stepsAt } from "./steps";

export const cluster: Hints = {
  follow: {
    label: "Follow EC2 instances",
    hint: "Instances with a tag become hosts of this cluster automatically. Leave this empty to add hosts yourself.",
  },
  "follow.ec2_profile": "The account and the region in which the instances are.",
  "follow.ssh_profile": "How to log in to these hosts. Without a profile, no scripts run on them.",
  "follow.tag": "",
  unhealthy: {
    label: "Unhealthy hosts",
    hint: "PromQL that returns the hosts that do not work, such as probe_success == 0. They leave service, and scaling replaces them.",
  },
  unhealthy_for: {
    label: "Unhealthy for",
    hint: "A host leaves service after it has been unhealthy for this long. If empty, 1m.",
  },
  balancers: {
    label: "Steps for load balancers",
    hint: "These steps run after each change, and are repeated until they succeed. $RSCALER_MEMBERS lists all hosts in service.",
  },
  ...stepsAt("balancers"),
};
