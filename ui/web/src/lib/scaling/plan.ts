/** Turns the form "Set up scaling" into documents, with names that nothing has yet. */

import type { Schemas } from "../../api/client";
import { isReadOn } from "../fleet/fleet";
import { MEASURES, type Measure } from "../fleet/scaling";
import { listText, plural } from "../graphs/value";
import { takeName } from "../setup/plan";
import { numberError } from "../typed/number";
import type { Draft } from "./preview";

/** The value of a number field: a text while it is wrong. */
type Typed = number | string | undefined;

/** The source of machines that is typed into the form. Others are `KIND/NAME` of a profile. */
export const NEW_POOL = "pool";

export interface ScalingForm {
  cluster: string;
  source: string;
  pool: string;
  ssh: string;
  actions: string[];
  script: string;
  sudo: boolean;
  measure: Measure;
  target: Typed;
  min: Typed;
  max: Typed;
}

export type FormErrors = Partial<Record<keyof ScalingForm, string>>;

export interface Existing {
  clusters: readonly Schemas["Cluster"][];
  nodes: readonly Schemas["Node"][];
  policies: readonly Schemas["ScalingPolicy"][];
  actions: readonly Schemas["Action"][];
  counters: readonly Schemas["Counter"][];
  sshProfiles: readonly Schemas["SshProfile"][];
  machineProfiles: readonly Schemas["MachineProfile"][];
  ec2Profiles: readonly Schemas["Ec2Profile"][];
}

/** The types of action that can set up a host. */
export const SETS_UP = ["command", "copy", "fabric", "ansible", "puppet", "jmx-invoke", "pause"];

/** The clusters that have no policy yet. */
export function freeClusters({ clusters, policies }: Existing): string[] {
  return clusters.map(({ name }) => name).filter((name) => !policies.some(({ cluster }) => cluster === name));
}

export function profileOf(source: string): { kind: "machine-profile" | "ec2-profile"; name: string } | null {
  const [kind, name = ""] = source.split("/");
  return kind === "machine-profile" || kind === "ec2-profile" ? { kind, name } : null;
}

export function addressesIn(text: string): string[] {
  return [...new Set(text.split(/[\s,;]+/).filter(Boolean))];
}

/** How many free machines the source has; `null` if it makes them on demand. */
function poolSize(
  { source, pool }: Pick<ScalingForm, "source" | "pool">,
  { machineProfiles, nodes }: Existing,
): number | null {
  const stored = machineProfiles.find(({ name }) => source === `machine-profile/${name}`)?.pool;
  const addresses = (source === NEW_POOL ? addressesIn(pool) : stored) ?? [];
  const used = new Set(nodes.flatMap(({ hostname, port }) => [hostname, `${hostname}:${port ?? 22}`]));
  return addresses.length > 0 ? addresses.filter((address) => !used.has(address)).length : null;
}

export function isPool(form: ScalingForm, existing: Existing): boolean {
  return form.source === NEW_POOL || poolSize(form, existing) !== null;
}

/** What must supply host keys, if the SSH profile trusts only recorded ones: the check of a pool, or the scripts. */
export function neededKeys(form: ScalingForm, existing: Existing): "pool" | "scripts" | null {
  const login = existing.sshProfiles.find(({ name }) => name === form.ssh);
  const isStrict = login && (login.host_key ?? "strict") === "strict" && !login.host_authorities?.length;
  if (!isStrict || profileOf(form.source)?.kind === "ec2-profile") {
    return null;
  }
  return isPool(form, existing) ? "pool" : "scripts";
}

function hostsOf(cluster: string, { nodes }: Existing) {
  return nodes.filter((node) => node.cluster === cluster);
}

function theOnly(names: readonly (string | null | undefined)[]): string {
  return new Set(names).size === 1 ? (names[0] ?? "") : "";
}

export function usualTarget(measure: Measure): number {
  return MEASURES[measure].unit === "%" ? 60 : 2;
}

/** Whether a counter reads what the ready measures need. */
export function isMeasured(cluster: string, { counters }: Existing): boolean {
  return counters.some((one) => one.type === "linux" && isReadOn(one, cluster));
}

/** The whole form: what was entered, and for the rest what follows from it. */
export function filled(entered: Partial<ScalingForm>, existing: Existing): ScalingForm {
  const cluster = entered.cluster ?? theOnly(freeClusters(existing));
  const hosts = hostsOf(cluster, existing);
  const { source = NEW_POOL, pool = "", measure = "cpu" } = entered;
  const min = Math.max(1, hosts.length);
  return {
    cluster,
    source,
    pool,
    // Of unrelated profiles none is chosen, because its password would go to the machines.
    ssh: theOnly(hosts.map((host) => host.ssh_profile)) || theOnly(existing.sshProfiles.map(({ name }) => name)),
    actions: [],
    script: "",
    sudo: false,
    measure,
    target: usualTarget(measure),
    min,
    max: hosts.length + (poolSize({ source, pool }, existing) ?? Math.max(3, min)),
    ...entered,
  };
}

const ADDRESS = /^([\w.-]+|\[[\da-f:.]+\])(:\d{1,5})?$|^[\da-f]*:[\da-f]*:[\da-f:.]*$/i;

/** What keeps the machines from being checked. */
export function machineErrors(form: ScalingForm, existing: Existing): FormErrors {
  const errors: FormErrors = {};
  if (existing.policies.some(({ cluster }) => cluster === form.cluster)) {
    errors.cluster = `${form.cluster} has a scaling policy already.`;
  } else if (!freeClusters(existing).includes(form.cluster)) {
    errors.cluster = "Choose a cluster.";
  }
  if (form.source === NEW_POOL) {
    const addresses = addressesIn(form.pool);
    const odd = addresses.filter((one) => !ADDRESS.test(one));
    if (addresses.length === 0) {
      errors.pool = "Enter at least one address.";
    } else if (odd.length > 0) {
      const user = odd.some((one) => one.includes("@")) ? " The user comes from the SSH profile." : "";
      errors.pool = `Write a host or host:port, not ${listText(odd)}.${user}`;
    }
  }
  if (!form.ssh) {
    errors.ssh = "Choose a profile.";
  }
  return errors;
}

export const COUNT = { integer: true, min: 0 };

/** What is wrong with the target and the limits. */
export function sizeErrors({ measure, target, min, max }: ScalingForm): FormErrors {
  const isShare = MEASURES[measure].unit === "%";
  const wrong = (value: Typed, bounds = {}) =>
    value === undefined ? "This field is required." : numberError(value, bounds);
  const isFit = isShare ? Number(target) > 1 && Number(target) < 100 : Number(target) > 0;
  const unfit = isShare ? "Write a percentage above 1 and below 100, such as 60." : "It must be above 0.";
  const errors = {
    target: wrong(target) ?? (isFit ? null : unfit),
    min: wrong(min, COUNT),
    max: wrong(max, { ...COUNT, min: Math.max(1, typeof min === "number" ? min : 0) }),
  };
  return Object.fromEntries(Object.entries(errors).filter(([, text]) => text !== null));
}

/** Says if the pool is too small for the limit; `null` otherwise. */
export function poolWarning(form: ScalingForm, existing: Existing): string | null {
  const size = poolSize(form, existing);
  const most = hostsOf(form.cluster, existing).length + (size ?? 0);
  return size !== null && Number(form.max) > most
    ? `The pool has ${plural(size, "free host")}, so ${form.cluster} can't grow beyond ${most}.`
    : null;
}

/** How many of the hosts that the policy wants at once can be launched. Below 0 if it removes some. */
export function launchable(change: number, form: ScalingForm, existing: Existing): number {
  return Math.min(change, poolSize(form, existing) ?? change);
}

function freeName(cluster: string, suffix: string, taken: readonly { name: string }[]): string {
  return takeName(cluster.slice(0, 63 - suffix.length) + suffix, new Set(taken.map(({ name }) => name)));
}

/** The policy without its name. Its numbers must be valid. */
export function policyOf(form: ScalingForm, { actions }: Existing): Draft {
  return {
    cluster: form.cluster,
    min: Number(form.min),
    max: Number(form.max),
    deploy: freeName(form.cluster, "-add-host", actions),
    rules: [{ type: "target", measure: form.measure, value: Number(form.target) }],
  };
}

/** A profile that the check has stored. */
export interface Stored {
  name: string;
  version: number;
}

/** A document for `apply`. With version 0 it can only create its object, so nothing of others is replaced. */
export interface Planned extends Stored {
  kind: "machine-profile" | "action" | "scaling-policy";
  [field: string]: unknown;
}

export function poolOf(form: ScalingForm, { machineProfiles }: Existing, stored?: Stored): Planned {
  const { name, version } = stored ?? { name: freeName(form.cluster, "-pool", machineProfiles), version: 0 };
  return { kind: "machine-profile", name, version, pool: addressesIn(form.pool) };
}

/** All that saving creates. */
export function documentsOf(form: ScalingForm, existing: Existing, stored?: Stored): Planned[] {
  const { cluster, script, sudo } = form;
  const profile = profileOf(form.source);
  const pool = profile ? [] : [poolOf(form, existing, stored)];
  const create = (kind: Planned["kind"], name: string, fields: object) => ({ kind, name, version: 0, ...fields });
  const own = { type: "command", script, sudo, timeout: "10m" };
  const setUp = script.trim() ? [create("action", freeName(cluster, "-set-up", existing.actions), own)] : [];
  const policy = policyOf(form, existing);
  const hosts = hostsOf(cluster, existing);
  const deploy = {
    type: "deploy-node",
    [profile?.kind === "ec2-profile" ? "ec2_profile" : "machine_profile"]: (profile ?? pool[0])?.name,
    ssh_profile: form.ssh,
    // New hosts are like those that are there.
    jvms: (hosts[0]?.jvms ?? []).filter((jvm) => hosts.every((host) => host.jvms?.includes(jvm))),
    steps: [...form.actions, ...setUp.map(({ name }) => name)].map((action) => ({ action })),
  };
  return [
    ...pool,
    ...setUp,
    create("action", policy.deploy, deploy),
    create("scaling-policy", freeName(cluster, "", existing.policies), policy),
  ];
}

/** The inputs of the form, by the fields of the documents that they fill. */
const INPUTS: Record<string, keyof ScalingForm> = {
  cluster: "cluster",
  pool: "pool",
  ssh_profile: "ssh",
  steps: "actions",
  script: "script",
  rules: "target",
  min: "min",
  max: "max",
};

/** Puts what the API has refused in the documents at the inputs that it comes from. */
export function refusedInputs(refused: ReadonlyMap<string, string>): FormErrors {
  const inputs = [...refused].map(([pointer, text]) => [INPUTS[/^(?:\/\d+)?\/(\w+)/.exec(pointer)?.[1] ?? ""], text]);
  return Object.fromEntries(inputs.filter(([input]) => input));
}
