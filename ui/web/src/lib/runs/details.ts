/** What an action does, in words: its script and its options. */

import type { Schemas } from "../../api/client";
import { plural } from "../graphs/value";
import { playbookOptions } from "../jobs/jobs";
import { parseSpan, spanText } from "../time";
import { approvalText, textOf, valuesOf, whenText } from "./steps";

/** The fields that actions of all types have. */
const COMMON = new Set([
  "type",
  "timeout",
  "retry",
  "on_executor_loss",
  "parallelism",
  "batch",
  "batch_pause",
  "canary",
  "order",
  "health",
  "max_failures",
  "result",
  "peer_labels",
  "ssh_profile",
]);

/** The fields that objects of all kinds have. */
const OF_OBJECTS = new Set(["kind", "name", "description", "labels", "version", "created", "updated"]);

/** The action of a step. A stored one has some more fields. */
type Action = NonNullable<Schemas["RunStep"]["details"]> & {
  machine_profile?: string | null;
  fab?: Schemas["Fab"] | null;
  extra_vars?: Schemas["ExtraVars"] | null;
};
type Option = string | false | 0 | null | undefined;

/** All that a step does: its script, or else its summary, and its options. */
export function detailsOf(step: Schemas["RunStep"]): { script: string; options: string[] } {
  const { details } = step;
  if (!details) {
    return {
      script: step.summary,
      options: [whenText(step.when), approvalText(step)].filter((text) => text !== null),
    };
  }
  const { script, options } = ownDetailsOf(details, step.stdin_bytes);
  const all = [
    ...valuesOf(step.with, details.parameters),
    whenText(step.when),
    approvalText(step),
    ...options,
    ...commonOptionsOf(details),
  ].filter((option) => typeof option === "string" && option !== "");
  return {
    script: script ?? step.summary,
    options: all as string[],
  };
}

/** All that a stored action does. */
export function definitionOf(stored: Schemas["Action"]): { script: string | null; options: string[] } {
  const action = Object.fromEntries(Object.entries(stored).filter(([name]) => !OF_OBJECTS.has(name))) as Action;
  const { script, options } = ownDetailsOf(action);
  const all = [...subjectOf(action), ...options, ...commonOptionsOf(action)];
  return { script, options: all.filter((option): option is string => Boolean(option)) };
}

/** What `ownDetailsOf` leaves out because the summary of a step says it. */
function subjectOf(action: Action): Option[] {
  switch (action.type) {
    case "pause":
      return [`waits for ${spanText(parseSpan(action.for ?? "") ?? 0)}`];
    case "jmx-invoke":
      return [`calls ${action.operation} of ${action.mbean}`];
    case "fabric":
      return [action.project && `project ${action.project}`];
    case "ansible":
    case "puppet": {
      const source = action.type === "ansible" ? action.playbook : action.manifest;
      return [
        action.project && `project ${action.project}`,
        action.path,
        source && typeof source === "object" && textOf(source),
      ];
    }
    default:
      return [];
  }
}

function commonOptionsOf(details: Action): Option[] {
  const attempts = details.retry?.attempts ?? 1;
  return [
    details.timeout && `timeout ${spanText(parseSpan(details.timeout) ?? 0)}`,
    "ssh_profile" in details &&
      !["add-node", "deploy-node"].includes(details.type) &&
      details.ssh_profile &&
      `logs in with SSH profile ${details.ssh_profile}`,
    details.parallelism && `${details.parallelism} at once`,
    details.order && `in the order of ${details.order}`,
    details.canary && `${plural(details.canary, "canary", "canaries")} first`,
    details.batch && `in groups of ${details.batch}`,
    details.batch_pause && `${spanText(parseSpan(details.batch_pause) ?? 0)} between groups`,
    details.health && `health check: ${textOf(details.health)}`,
    details.max_failures &&
      details.max_failures !== "100%" &&
      (details.max_failures === "0%"
        ? "stops at the first failure"
        : `stops if more than ${details.max_failures} of the hosts fail`),
    attempts > 1 && `up to ${attempts} attempts`,
  ];
}

/** Which host a `remove-node` action removes first. */
const FIRST_GONE = {
  oldest: "the oldest host first",
  newest: "the newest host first",
  "billing-hour": "the host nearest to the end of a paid hour first",
};

/** The script and the options that only actions of this type have. */
function ownDetailsOf(action: Action, stdinBytes?: number | null): { script: string | null; options: Option[] } {
  switch (action.type) {
    case "command": {
      const args = (action.args ?? []).map(textOf);
      const script = textOf(action.script);
      // The run was started with a program and its arguments, which are shown as the command.
      const isProgram = script.trim() === 'exec "$@"' && args.length > 0;
      const program = args.map((arg) => (/[^\w@%+=:,./-]/.test(arg) ? JSON.stringify(arg) : arg)).join(" ");
      const options = [
        action.sudo && "as root, through sudo",
        !isProgram && args.length > 0 && `arguments: ${args.join(" ")}`,
        ...Object.entries(action.env ?? {}).map(([name, value]) => `${name}=${textOf(value)}`),
        action.stdin && `standard input: ${textOf(action.stdin)}`,
        stdinBytes && `${plural(stdinBytes, "byte")} on standard input`,
      ];
      return { script: isProgram ? program : script, options };
    }
    case "fabric": {
      const { fabfile, tasks, files = [], network } = action;
      const isHere = typeof fabfile === "string";
      const options = [
        isHere ? `tasks: ${tasks.join(" ")}` : `fabfile: ${fabfile ? textOf(fabfile) : action.path}`,
        files.length > 0 && `files: ${files.join(", ")}`,
        action.fab && (action.fab === "one" ? "one fab for all hosts" : "a fab for each host"),
        network && "may open TCP connections",
      ];
      return { script: isHere ? fabfile : `fab ${tasks.join(" ")}`, options };
    }
    case "ansible": {
      const { playbook, files = [], variables = {}, tags = [], skip_tags = [], check } = action;
      const options = [
        files.length > 0 && `files: ${files.join(", ")}`,
        ...Object.entries(variables).map(([name, value]) => `${name}=${textOf(value)}`),
        ...Object.entries(action.extra_vars ?? {}).map(([name, value]) => `${name}=${JSON.stringify(value)}`),
        ...playbookOptions(tags, skip_tags, check),
      ];
      return { script: typeof playbook === "string" ? playbook : null, options };
    }
    case "puppet": {
      const { manifest, modules = [], facts = {}, hiera, noop } = action;
      const options = [
        modules.length > 0 && `modules: ${modules.join(", ")}`,
        hiera && `Hiera: ${hiera}`,
        ...Object.entries(facts).map(([name, value]) => `${name}=${value}`),
        noop && "only shows what would change",
      ];
      return { script: typeof manifest === "string" ? manifest : null, options };
    }
    case "deploy-node": {
      const { ec2_profile: ec2, ssh_profile: ssh, jvms = [], steps = [] } = action;
      const machines = action.machine_profile;
      const options = [
        ec2 ? `EC2 profile ${ec2}` : machines ? `machine profile ${machines}` : "a simulated host",
        `SSH profile ${ssh}`,
        jvms.length > 0 && `JVMs: ${jvms.join(", ")}`,
        steps.length > 0 && `set up by ${steps.map((step) => step.action).join(", ")}`,
      ];
      return { script: null, options };
    }
    case "remove-node": {
      const { choose = "oldest", steps = [] } = action;
      const first = typeof choose === "object" ? `the host with the lowest ${choose.lowest} first` : FIRST_GONE[choose];
      return {
        script: null,
        options: [first, steps.length > 0 && `before: ${steps.map((step) => step.action).join(", ")}`],
      };
    }
    case "jmx-invoke":
      return { script: null, options: [action.jvm && `JVM ${action.jvm}`] };
    case "pause":
      return { script: null, options: [] };
    default: {
      const own = Object.entries(action).filter(([name]) => !COMMON.has(name));
      return { script: null, options: own.map(([name, value]) => typeof value === "string" && `${name}: ${value}`) };
    }
  }
}
