import { COMPARISONS, type Hints } from "./hint";
import { stepsAt } from "./steps";

const COMBINED = {
  avg: "the average of all hosts",
  min: "the lowest value",
  max: "the highest value",
  sum: "the sum of all hosts",
};

const SOURCES = ["measure", "counter", "expr"];

/** A rule has one source. Once it is chosen, the others are hidden. */
const only = (source: string) => (rule: Record<string, unknown>) =>
  SOURCES.every((other) => other === source || !rule[other]);

/** What a rule of this type reads. */
function sources(type: string): Hints {
  return {
    [`rules.${type}:measure`]: {
      hint: "A measure needs a counter of type linux, or the pack spring-boot. Leave this empty to use a counter or an expression.",
      options: {
        cpu: "CPU (%)",
        memory: "memory (%)",
        load: "load",
        requests: "Spring Boot: requests (/s)",
        errors: type === "step" ? "Spring Boot: errors (%)" : "Spring Boot: errors (only for a step)",
        latency: "Spring Boot: latency (s)",
        pool: "Spring Boot: connection pool (%)",
      },
      isFor: only("measure"),
    },
    [`rules.${type}:counter`]: {
      hint: "Choose a counter whose value falls when hosts are added.",
      isFor: only("counter"),
    },
    [`rules.${type}:expr`]: {
      label: "Expression",
      hint: "PromQL, with a value for each host or one for the whole cluster.",
      isFor: only("expr"),
    },
  };
}

export const scalingPolicy: Hints = {
  cluster: "",
  min: "The cluster never shrinks below this many hosts.",
  max: "This limits your costs. While hosts are replaced, there may be a few more.",
  deploy: {
    label: "Action that adds a host",
    hint: "If none is offered, first create an action that launches a machine.",
  },
  remove: {
    label: "Action that removes a host",
    hint: "If empty, hosts are removed without steps.",
  },
  rules: "The cluster grows if any rule wants more hosts. Without rules, it keeps the size that you set by hand.",
  "rules.type": {
    about: {
      target: "Keeps a value, such as the load, near a target. Begin with this type.",
      step: "Adds or removes hosts while a value is beyond a threshold.",
      schedule: "Changes the size at fixed times, such as office hours.",
      forecast: "Expects as many hosts as the targets wanted at the same hour in the last three weeks.",
    },
  },
  "rules.instance": {
    hint: "If a host has several values, such as one for each disk, name the instance to use. If empty, all instances.",
    isFor: (rule) => Boolean(rule["counter"]),
  },
  ...sources("target"),
  ...sources("step"),
  "rules.target:value": {
    label: "Target for each host",
    hint: "A lower target means more hosts.",
    takesPercent: true,
  },
  "rules.target:aggregate": { label: "Compares", hint: "A sum is divided by the number of hosts.", options: COMBINED },
  "rules.step:op": { label: "Comparison", options: COMPARISONS },
  "rules.step:threshold": { takesPercent: true },
  "rules.step:for": { label: "Must hold for", hint: "Enter a time such as 2m to ignore short peaks." },
  "rules.step:aggregate": { label: "Compares", options: { ...COMBINED, count: "the number of values" } },
  "rules.step:add": { label: "Hosts to add", hint: "Such as 2, or 50% of the present hosts." },
  "rules.step:remove": { label: "Hosts to remove", hint: "A number or a share. A rule either adds or removes." },
  "rules.schedule:cron": { label: "Times", hint: "As in a crontab: 0 7 * * 1-5 is 7:00 from Monday to Friday." },
  "rules.schedule:time_zone": "Such as Europe/Madrid.",
  "rules.schedule:min": "The minimum number of hosts, until another schedule changes it.",
  "rules.schedule:max": "The maximum number of hosts, until another schedule changes it.",
  "rules.schedule:desired": { label: "Hosts at first", hint: "Other rules may change the number again." },
  "rules.forecast:act": {
    label: "Add the expected hosts",
    hint: "If this is off, the forecast is only shown as advice.",
  },
  "rules.forecast:ahead": { label: "How long ahead", hint: "At least the time that a new host takes to get ready." },
  cooldown_out: { label: "Wait after growing", hint: "The cluster does not grow again for this long." },
  cooldown_in: {
    label: "Wait before shrinking",
    hint: "The cluster shrinks only after every rule has asked for fewer hosts for this long. A longer time keeps hosts for the next peak.",
  },
  dry_run: "The policy only records what it would do, so that you can try the rules without risk.",
  replace_unreachable: {
    label: "Replace unreachable hosts after",
    hint: "The old machine is deleted with its disks when the new one is in service. If empty, never.",
  },
  unhealthy: {
    label: "Unhealthy hosts",
    hint: "PromQL that returns the hosts to replace. For a URL, use the health check of the cluster instead.",
    isRare: true,
  },
  unhealthy_for: {
    label: "Unhealthy for",
    hint: "A host is replaced after it has been unhealthy for this long. If empty, 1m.",
    isRare: true,
  },
  busy: {
    label: "Busy hosts",
    hint: "PromQL that returns the hosts that have work, such as jobs_running > 0. They are not removed.",
    isRare: true,
  },
  interval: { label: "Evaluate every", hint: "For measures and expressions. If empty, 15s.", isRare: true },
  balancers: {
    label: "Steps for load balancers",
    hint: "These steps run after each change, and are repeated until they succeed. $RSCALER_MEMBERS lists all hosts in service.",
    isRare: true,
  },
  ...stepsAt("balancers"),
  warm_up: {
    label: "Warm-up",
    hint: "The values of a new host are ignored for this long, until it takes its full share.",
  },
};
