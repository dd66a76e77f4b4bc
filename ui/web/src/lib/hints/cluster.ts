import { type Hints, SECRET_ONLY } from "./hint";
import { stepsAt } from "./steps";

type Follow = Record<string, unknown>;

const has = (follow: Follow, names: string[]) => names.some((name) => follow[name]);
const given = (name: string) => (follow: Follow) => has(follow, [name]);
const OF_INVENTORY = (follow: Follow) => has(follow, ["url", "script"]);

function unless(...names: string[]) {
  return (follow: Follow) => !has(follow, names);
}

export const cluster: Hints = {
  follow: {
    label: "Follow an inventory or EC2",
    hint: "Adds and deletes hosts to match a URL, a script or a tag: give one. Leave this empty to add hosts yourself.",
  },
  "follow.url": {
    hint: "The URL returns an Ansible inventory, Prometheus HTTP discovery, CSV, or one host on each line.",
    isFor: unless("script", "tag", "ec2_profile"),
  },
  "follow.script": {
    hint: "The script prints the inventory, as ansible-inventory --list does.",
    isFor: unless("url", "tag", "ec2_profile"),
  },
  "follow.tag": {
    label: "EC2 tag",
    hint: "Running instances with this tag become hosts.",
    isFor: unless("url", "script"),
  },
  "follow.ec2_profile": { hint: "The account and the region in which the instances are.", isFor: given("tag") },
  "follow.ssh_profile": "How to log in to these hosts. Without a profile, no scripts run on them.",
  "follow.group": { hint: "Only the hosts of this group of the inventory. If empty, all.", isFor: OF_INVENTORY },
  "follow.keep_labels": {
    label: "Variables that become labels",
    hint: "Only these variables become labels, which every viewer can read. Groups always do.",
    isFor: OF_INVENTORY,
  },
  "follow.interval": { label: "Read every", hint: "If empty, 1m.", isFor: OF_INVENTORY },
  "follow.timeout": { hint: "For one reading, at most 10m. If empty, 1m.", isFor: OF_INVENTORY },
  "follow.token": { label: "Bearer token", hint: "Instead of a user and a password.", isFor: given("url") },
  "follow.username": { label: "Log in as", hint: "Only for basic authentication.", isFor: given("url") },
  "follow.password": { hint: "", isFor: given("username") },
  "follow.headers": {
    hint: "Only admins see these values.",
    isFor: given("url"),
  },
  "follow.ca": {
    label: "Trusted certificates",
    hint: "In PEM. Needed only if the server has a private certificate.",
    isFor: given("url"),
  },
  "follow.node": {
    label: "Run the script on",
    hint: "A host. If empty, the script runs in a sandbox on a peer.",
    isFor: given("script"),
  },
  "follow.env": {
    label: "Environment variables",
    hint: "Only admins see these values.",
    isFor: given("script"),
  },
  services: {
    label: "Servers with an address or a password",
    hint: "Packs find the servers on these hosts by themselves. Name a managed database here, or give a server its login.",
  },
  "services.pack": "postgresql, mysql, redis, nginx, haproxy or spring-boot. The cluster must have that pack.",
  "services.server": "An address such as orders.example.org:5432, or a server as the page of its host lists it.",
  "services.node": { label: "Read from", hint: "A host of this cluster. If empty, each of its hosts." },
  "services.ignore": "The server is not read, or reported as missing. Its history stays.",
  "services.user": "The account in the server.",
  "services.password": { ...SECRET_ONLY, hint: "" },
  "services.tls": { label: "Require TLS", hint: "The server's certificate is verified." },
  "services.ca": {
    label: "Authority",
    hint: "With TLS: its certificate in PEM. If empty, those that the host trusts.",
  },
  "services.timeout": "How long the server may take to answer.",
  "services.owner": "A further user of the host who may get the password, such as that of a local proxy.",
  health: {
    label: "Health check",
    hint: "A URL that must answer with a status of 2xx, such as http://{host}:8080/health. A host that fails it leaves service.",
  },
  unhealthy: {
    label: "Unhealthy hosts",
    hint: "PromQL that returns further failing hosts, such as up == 0. They leave service, and scaling replaces them.",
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
  "balancers.target_group": {
    label: "AWS target group",
    hint: "In place of a step: the ARN of a target group for the cluster's EC2 hosts.",
    isFor: unless("action", "script"),
  },
  "balancers.ec2_profile": {
    hint: "For hosts that rscaler has not launched. If empty, the profile that the cluster follows.",
    isFor: given("target_group"),
  },
};
