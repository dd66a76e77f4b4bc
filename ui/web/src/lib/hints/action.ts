import { type Hints, PARAMETERS, SECRET_ONLY, withRare } from "./hint";
import { stepsAt, TARGET } from "./steps";

/** The fields that most actions leave empty. */
const RARE = [
  ..."batch batch_pause canary order health parallelism max_failures on_executor_loss peer_labels result retry labels ca".split(
    " ",
  ),
  ..."command:ssh_profile command:strict command:args command:env command:stdin webhook:signing_key webhook:headers webhook:body email:subject email:body".split(
    " ",
  ),
];

/** The steps of an action that adds or removes a host. */
function machineSteps(type: string): Hints {
  return {
    ...stepsAt(`${type}:steps`, ["action", "target", "with"]),
    [`${type}:steps.target`]: {
      ...TARGET,
      hint: "If empty, the host that is added or removed. On other hosts, scripts get its name in $RSCALER_MACHINE.",
      without: ["firing-node", "other-nodes"],
      isRare: true,
    },
  };
}

function unlessService(...services: string[]) {
  return ({ preset }: Record<string, unknown>) => !services.includes(String(preset));
}

/** Ansible goes from host to host by itself. */
const NOT_FOR_PLAYBOOKS = { isFor: ({ type }: Record<string, unknown>) => type !== "ansible" };

const ONLY_WITH_PROJECT = { isFor: ({ project }: Record<string, unknown>) => Boolean(project) };

export const action: Hints = withRare(RARE, {
  type: {
    about: {
      command: "Runs a shell script on each host. Its default timeout is 1h.",
      pause: "Waits between two steps.",
      "jmx-invoke": "Calls an operation in a JVM, such as a garbage collection.",
      copy: "Puts a stored file or a secret on each host.",
      fabric:
        "Runs tasks of a Fabric script on the hosts. Its timeout, by default 1h, includes the time that people take to answer its prompts.",
      puppet: "Applies a Puppet manifest to each host. Its default timeout is 1h.",
      ansible: "Runs an Ansible playbook for all hosts together. Its default timeout is 1h.",
      "add-node":
        "Adds a host to the cluster, after your own script has created its machine. Its default timeout is 5m.",
      "deploy-node":
        "Launches a machine, sets it up and puts it into service. A scaling policy needs this to grow. Its default timeout is 15m.",
      "remove-node": "Takes a host out of service and deletes its machine. Its default timeout is 15m.",
      webhook: "Sends a message to a chat, a pager or a program of your own.",
      email: "Sends a message by mail.",
      "sync-project": "Fetches the git repository of a project, for example on a schedule. Its default timeout is 5m.",
    },
  },
  timeout: "Each attempt is stopped after this time, at most 24h. If empty, 60s, or the default of the type above.",
  "command:strict": {
    label: "Stop at a failure",
    hint: "Whether a shell script stops at its first failing command or unset variable. If empty, it does.",
  },
  batch: {
    ...NOT_FOR_PLAYBOOKS,
    label: "Batch size",
    hint: "Each group of this many hosts waits for the previous group.",
  },
  batch_pause: {
    ...NOT_FOR_PLAYBOOKS,
    label: "Pause between groups",
    hint: "Such as 1m. The same pause follows the canaries.",
  },
  canary: {
    ...NOT_FOR_PLAYBOOKS,
    label: "Canaries",
    hint: "This many hosts go first. If the action fails on a canary, it starts on no other host.",
  },
  order: {
    label: "Order of hosts",
    hint: "A label to sort the hosts by, such as rank. Write -rank for the reverse order. If empty, by name.",
  },
  health: {
    ...NOT_FOR_PLAYBOOKS,
    label: "Health check",
    hint: "This script runs on each host afterwards, without sudo, until it succeeds. If the timeout comes first, no further group begins.",
  },
  parameters: "Values that the action asks for when it is run. Scripts get them as environment variables.",
  ...PARAMETERS,
  parallelism: { label: "Hosts at a time", hint: "If empty, as many as the peers can handle." },
  max_failures: {
    ...NOT_FOR_PLAYBOOKS,
    label: "Failures allowed",
    hint: "If more than this share of the hosts fails, such as 25%, the action starts on no further host. If empty, batches stop at the first failure.",
  },
  on_executor_loss: {
    label: "If its peer fails",
    hint: "Run the action again only if running twice does no harm. If empty, it is not run again.",
    options: { retry: "run it again on another peer", fail: "give up" },
  },
  peer_labels: "If only some peers may run this action, enter their labels, such as zone=eu-1.",
  result: {
    label: "Pass output on as",
    hint: "Later steps get the output of this action in a variable of this name.",
  },
  retry: "If empty, the action is tried once. A notification is tried ten times.",
  "retry.attempts": "Including the first attempt.",
  "retry.backoff": { label: "First pause", hint: "The pause doubles after each attempt, up to 1h." },
  "retry.on": { label: "Try again after", hint: "If empty, after a failure or a timeout." },
  ssh_profile: "How to log in to the new host.",
  jvms: "To read Java applications on the new host, choose a JVM profile for each.",
  project: "Only if the script is part of a project. In that case, enter no script in this form.",
  directory: {
    ...ONLY_WITH_PROJECT,
    label: "Start in",
    hint: "A directory of the project. If empty, the root of the project.",
  },
  requirements: {
    ...ONLY_WITH_PROJECT,
    label: "Python packages",
    hint: "The path of a requirements file in the project, or the word none. If empty, requirements.txt.",
  },

  "command:script":
    "The script runs in sh, unless it begins with a line such as #!/bin/bash. Every viewer can read it.",
  "command:args": {
    label: "Arguments",
    hint: "The script gets them as $1, $2 and so on. Other users of the host may see them, so pass no passwords here.",
  },
  "command:env": {
    label: "Environment variables",
    hint: "Only admins see these values. A secret is also hidden from them, and masked in the output.",
  },
  "command:ssh_profile": {
    label: "Log in with SSH profile",
    hint: "To log in as another user. If empty, the profile of each host.",
  },
  "command:stdin": { label: "Standard input" },
  "command:sudo": { label: "Run as root (sudo)" },

  "pause:for": { label: "Wait for", hint: "Such as 30s or 5m, at most 12h." },

  "jmx-invoke:jvm": "Needed only if a host has several JVMs.",
  "jmx-invoke:mbean": "",
  "jmx-invoke:operation": "",
  "jmx-invoke:signature": {
    label: "Argument types",
    hint: "Needed only if several operations have this name. Such as int or java.lang.String.",
  },
  "jmx-invoke:args": { label: "Arguments" },

  "copy:file": { hint: "One of the files that are stored in rscaler.", isFor: (action) => !action["secret"] },
  "copy:secret": { hint: "In place of a file, such as for a private key.", isFor: (action) => !action["file"] },
  "copy:to": { label: "Path on the host", hint: "Including the name of the file." },
  "copy:mode": {
    label: "Permissions",
    hint: "As for chmod. If empty, an existing file keeps them, and a new one gets 0644, or 0600 for a secret.",
  },
  "copy:owner": "A user, or user:group. If empty, an existing file keeps its owner.",
  "copy:sudo": { label: "Write as root (sudo)" },

  "fabric:fabfile": "For Fabric 1, 2 or 3. If it comes from a file or a project, its tasks are offered below.",
  "fabric:path": {
    ...ONLY_WITH_PROJECT,
    label: "Path in the project",
    hint: "The fabfile, or its directory if it is a package.",
  },
  "fabric:tasks": "With their arguments, as you would type them after fab.",
  "fabric:fab": {
    label: "How fab runs",
    hint: "If empty, rscaler chooses by reading the script.",
    options: { one: "one fab for all hosts", each: "a fab for each host" },
    about: {
      one: "Like fab on your own machine: one host after the other, and the first failure ends the script.",
      each: "Each host has its own output and result. Canaries, batches and health checks need this.",
    },
  },
  "fabric:files": "Stored files that the script imports or uploads.",
  "fabric:network": {
    label: "Allow network access",
    hint: "Only if the script itself calls other services, such as with curl. The script can always reach the hosts.",
  },

  "puppet:manifest": "",
  "puppet:path": { label: "Path in the project", hint: "A manifest, or a directory of manifests." },
  "puppet:noop": { label: "Only show what would change" },
  "puppet:diff": { label: "Show the differences in changed files, to every viewer" },
  "puppet:modules": "Stored archives of the modules that the manifest uses.",
  "puppet:hiera": { label: "Hiera data", hint: "A stored YAML file, or an archive that has a hiera.yaml." },
  "puppet:facts": { label: "Extra facts" },
  "puppet:install": { label: "Install Puppet or OpenVox if a host has neither" },
  "puppet:sudo": { label: "Run as root (sudo)" },

  "ansible:playbook": "",
  "ansible:path": { label: "Path in the project" },
  "ansible:inventory": "Paths in the project. If empty, the inventory that ansible.cfg names.",
  "ansible:files": "Stored files that the playbook needs. Archives of roles or collections (.tar.gz) are unpacked.",
  "ansible:variables": {
    label: "Extra variables",
    hint: "They override the variables of the playbook. Take passwords from a secret.",
  },
  "ansible:extra_vars": {
    label: "Extra variables with types",
    hint: "As YAML or JSON. Numbers, lists, true and false keep their types.",
  },
  "ansible:vault_password":
    "Only for encrypted files and variables. Take the password from a secret. If empty, a person is asked for it.",
  "ansible:check": { label: "Only show what would change" },
  "ansible:diff": { label: "Show the differences in changed files" },
  "ansible:tags": "Runs only tasks with one of these tags. If empty, all tasks.",
  "ansible:skip_tags": "",
  "ansible:network": {
    label: "Allow network access",
    hint: "Only if tasks on localhost call other services. The playbook always reaches the hosts.",
  },

  "sync-project:project": "",

  "add-node:hostname_from": {
    label: "Address from",
    hint: "An earlier step must print the address. Enter the name from the field “Pass output on as” of that step.",
  },
  "add-node:node_labels": { label: "Labels of the new host" },

  "deploy-node:machine_profile": {
    hint: "For standby hosts, or machines that scripts make.",
    isFor: (action) => !action["ec2_profile"],
  },
  "deploy-node:ec2_profile": {
    hint: "Which kind of instance to launch, and where.",
    isFor: (action) => !action["machine_profile"],
  },
  "deploy-node:provider": { hint: "Only for simulated hosts in the demo.", isRare: true },
  "deploy-node:steps": {
    label: "Setup steps",
    hint: "They run on the new host before it gets requests. A step may run twice if a peer fails.",
  },
  ...machineSteps("deploy-node"),
  "deploy-node:node_labels": { label: "Labels of the new host", hint: "A host with protected=true is never removed." },

  "remove-node:choose": {
    label: "Host to remove first",
    options: {
      oldest: "the oldest",
      newest: "the newest",
      "billing-hour": "the nearest to the end of a paid hour",
      lowest: "the one with the lowest value…",
    },
  },
  "remove-node:choose.lowest": { label: "Counter" },
  "remove-node:steps": {
    label: "Last steps",
    hint: "They run on the host before its machine is deleted, for example to save logs. The machine is deleted even if they fail.",
  },
  ...machineSteps("remove-node"),

  "webhook:preset": {
    label: "Service",
    hint: "If empty, the webhook gets rscaler's own JSON.",
    options: {
      slack: "Slack",
      mattermost: "Mattermost",
      teams: "Microsoft Teams",
      pagerduty: "PagerDuty",
      opsgenie: "Opsgenie",
      telegram: "Telegram",
      alertmanager: "Alertmanager",
      ntfy: "ntfy",
    },
  },
  "webhook:url": {
    hint: "For Slack, Mattermost and Teams, take the URL from a secret. For ntfy, it ends with the topic. PagerDuty, Opsgenie and Telegram need a URL only for another region.",
    options: SECRET_ONLY.options,
  },
  "webhook:token": {
    hint: "The key for PagerDuty or Opsgenie, or the token of a Telegram bot. Other services get it as a bearer token.",
    isFor: unlessService("slack", "mattermost", "teams"),
    ...SECRET_ONLY,
  },
  "webhook:chat": { hint: "The ID of the chat in Telegram.", isFor: ({ preset }) => preset === "telegram" },
  "webhook:signing_key": { hint: "Signs each request, as Standard Webhooks describes.", ...SECRET_ONLY },
  "webhook:headers": "Take passwords from a secret.",
  "webhook:body": {
    isFor: unlessService("telegram", "pagerduty", "ntfy"),
    hint: "A Jinja template for the JSON. Write no quotes around values such as {{ title }}: they are added. If empty, the usual message.",
  },

  "email:host": { label: "SMTP server" },
  "email:port": "If empty, 587 for STARTTLS, 465 for TLS, and 25 without encryption.",
  "email:security": { label: "Encryption", hint: "If empty, STARTTLS.", options: { starttls: "STARTTLS", tls: "TLS" } },
  "email:username": { label: "Log in as", hint: "If empty, mail is sent without a log-in." },
  "email:password": SECRET_ONLY,
  "email:from": "The address of the sender.",
  "email:to": "Up to 50 addresses.",
  "email:subject": "A Jinja template, such as [prod] {{ title }}. If empty, the title of the message.",
  "email:body": "A Jinja template. If empty, the usual text.",
  ca: { label: "Trusted certificates", hint: "In PEM. Needed only if the server has a private certificate." },
});
