import { COMPARISONS, type Hints } from "./hint";

const COMBINED = {
  avg: "the average of all hosts",
  min: "the lowest value",
  max: "the highest value",
  sum: "the sum of all hosts",
};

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
    hint: "If empty, the oldest host goes, and nothing runs on it first.",
  },
  rules: "The cluster grows if any rule wants more hosts. Without rules, it keeps the size that you set by hand.",
  "rules.type": {
    about: {
      target: "Keeps a value, such as the load, near a target. Begin with this one.",
      step: "Adds or removes hosts while a value is beyond a threshold.",
      schedule: "Changes the size at fixed times, such as office hours.",
      forecast: "Expects as many hosts as the targets wanted at the same hour in the last three weeks.",
    },
  },
  "rules.instance": "If a host has several values, such as one for each disk: the one to use. If empty, all of them.",
  "rules.target:counter": "Choose one that falls when hosts are added.",
  "rules.target:value": {
    label: "Target for each host",
    hint: "In the unit of the counter. A lower target means more hosts.",
  },
  "rules.target:aggregate": { label: "Compares", hint: "A sum is divided by the number of hosts.", options: COMBINED },
  "rules.step:counter": "",
  "rules.step:op": { label: "Comparison", options: COMPARISONS },
  "rules.step:threshold": "In the unit of the counter.",
  "rules.step:for": { label: "Must hold for", hint: "Enter a time such as 2m to ignore short peaks." },
  "rules.step:aggregate": { label: "Compares", options: { ...COMBINED, count: "the number of values" } },
  "rules.step:add": { label: "Hosts to add", hint: "Such as 2, or 50% of those there are." },
  "rules.step:remove": { label: "Hosts to remove", hint: "A number or a share. A rule either adds or removes." },
  "rules.schedule:cron": { label: "Times", hint: "As in a crontab: 0 7 * * 1-5 is 7:00 from Monday to Friday." },
  "rules.schedule:time_zone": "Such as Europe/Madrid.",
  "rules.schedule:min": "The fewest hosts from then on, until another schedule changes it.",
  "rules.schedule:max": "The most hosts from then on, until another schedule changes it.",
  "rules.schedule:desired": { label: "Hosts at first", hint: "Other rules may change the number again." },
  "rules.forecast:act": {
    label: "Add the expected hosts",
    hint: "If this is off, the forecast is only shown as advice.",
  },
  "rules.forecast:ahead": { label: "How long ahead", hint: "At least the time that a new host takes to get ready." },
  cooldown_out: { label: "Wait after growing", hint: "It does not grow again for this long." },
  cooldown_in: {
    label: "Wait before shrinking",
    hint: "Fewer hosts must have been enough for this long. A longer time keeps hosts for the next peak.",
  },
  dry_run: "Only records what it would do, so that you can try the rules without risk.",
  replace_unreachable: {
    label: "Replace unreachable hosts after",
    hint: "The old machine is deleted with its disks when the new one is in service. If empty, never.",
  },
  warm_up: {
    label: "Warm-up",
    hint: "The values of a new host are ignored for this long, until it takes its full share.",
  },
};
