/** Turns the form "Add hosts" into documents, with names that nothing has yet. */

import type { Schemas } from "../../api/client";
import { listText } from "../graphs/value";
import { addressText, isUser, type Listed } from "./address";
import { keyProblem, MADE_KEY_SECRET, needsPassphrase } from "./key";

export interface HostsForm {
  text: string;
  /** The name of the host, if the text has only one. Empty: it is made from the address. */
  name: string;
  cluster: string;
  /** An SSH profile that exists; `null` to make one of the user and the key. */
  profile: string | null;
  /** The profile that was chosen before the form was switched to a key. */
  lastProfile?: string;
  user: string;
  key: string;
  passphrase: string;
  /** The public half of the key that a peer has made. With it, `key` and `passphrase` are not used. */
  publicKey?: string | undefined;
  /** Whether to collect the standard metrics of Linux. */
  collects: boolean;
}

export type FormErrors = Partial<Record<keyof HostsForm, string>>;

export interface Existing {
  nodes: readonly Schemas["Node"][];
  profiles: readonly Schemas["SshProfile"][];
}

export interface Planned {
  node: Schemas["Node"];
  /** With the user, as it is shown. */
  address: string;
  /** Whether `node` is a host that has this address already. It is left as it is. */
  exists: boolean;
}

export const NAME = /^[a-z0-9][a-z0-9._-]{0,62}$/;

/** All that is wrong with the form. */
export function errorsOf(form: HostsForm, hosts: readonly Listed[], profiles: Existing["profiles"]): FormErrors {
  const errors: FormErrors = {};
  if (hosts.length === 0) {
    errors.text = "Enter at least one host.";
  }
  if (!NAME.test(form.cluster)) {
    errors.cluster = "Use up to 63 lower-case letters, digits, and . _ -";
  }
  if (form.profile !== null) {
    const user = profiles.find(({ name }) => name === form.profile)?.user;
    const others = hosts.filter((host) => host.user && host.user !== user).map(addressText);
    if (!user) {
      errors.profile = "Choose a profile.";
    } else if (others.length > 0) {
      errors.profile = `It logs in as ${user}, but the list has ${listText(others)}.`;
    }
    return errors;
  }
  if (hosts.some(({ user }) => !user) && !isUser(form.user)) {
    errors.user = "Enter the account to log in as, such as ops.";
  }
  if (form.publicKey) {
    return errors;
  }
  const problem = keyProblem(form.key);
  if (problem) {
    errors.key = problem;
  } else if (needsPassphrase(form.key) && !form.passphrase) {
    errors.passphrase = "This key is encrypted. Enter its passphrase.";
  }
  return errors;
}

/** Assigns a peer's login error to the form field that caused it. */
export function refusedLogin({ profile, key }: HostsForm, why: string): FormErrors {
  if (profile !== null) {
    return { profile: why };
  }
  return needsPassphrase(key) ? { passphrase: why } : { key: why };
}

export function nameOf(text: string): string {
  const letters = text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
  const name = letters.replace(/[^a-z0-9._-]+/g, "-");
  return (/^[a-z0-9]/.test(name) ? name : `host${name}`).slice(0, 63);
}

/** Takes the name that is wanted or, if it is taken, the first free one with a number. */
export function takeName(wanted: string, taken: Set<string>): string {
  let name = nameOf(wanted);
  for (let number = 2; taken.has(name); number += 1) {
    name = `${nameOf(wanted).slice(0, 57)}-${number}`;
  }
  taken.add(name);
  return name;
}

function keyOf({ publicKey, key, passphrase }: HostsForm): Pick<Schemas["SshProfile"], "key" | "passphrase"> {
  if (publicKey) {
    return { key: { secret: MADE_KEY_SECRET } };
  }
  return { key: `${key.trim()}\n`, ...(needsPassphrase(key) ? { passphrase } : {}) };
}

/** One host for each address, and one new SSH profile for each user. */
export function planOf(form: HostsForm, listed: readonly Listed[], existing: Existing) {
  const stored = new Map(existing.profiles.map((one) => [one.name, one]));
  // Behind another jump host, the same address is another machine.
  const placeOf = ({ hostname, port }: { hostname: string; port?: number | null }, profile?: string | null) => {
    const login = stored.get(profile ?? "");
    return `${hostname.toLowerCase()} ${port ?? login?.port ?? 22} ${login?.jump ?? ""}`;
  };
  const known = new Map(existing.nodes.map((node) => [placeOf(node, node.ssh_profile), node]));
  const nodeNames = new Set(existing.nodes.map(({ name }) => name));
  const profileNames = new Set(stored.keys());
  const profiles = new Map<string, Schemas["SshProfile"]>();
  const profileOf = (user: string) => {
    const profile = profiles.get(user) ?? {
      name: takeName(user, profileNames),
      user,
      ...keyOf(form),
    };
    profiles.set(user, profile);
    return profile.name;
  };
  const hosts = new Map<string, Planned>();
  const repeated: string[] = [];
  for (const host of listed) {
    const { hostname, port, groups } = host;
    const alias = (listed.length === 1 && form.name.trim()) || host.alias;
    const place = placeOf(host, form.profile);
    const user = host.user ?? stored.get(form.profile ?? "")?.user ?? form.user;
    const there = known.get(place);
    if (hosts.has(place)) {
      repeated.push(`${alias ?? addressText(host)}: its address is in the list twice`);
    } else if (there) {
      hosts.set(place, { node: there, address: addressText(there), exists: true });
    } else {
      const wanted = alias ?? (port && nodeNames.has(nameOf(hostname)) ? `${hostname}-${port}` : hostname);
      const labels = Object.fromEntries(groups.map((group) => [`group.${group}`, "true"]));
      const name = takeName(wanted, nodeNames);
      const node = {
        name,
        cluster: form.cluster,
        hostname,
        port,
        labels,
        ssh_profile: form.profile ?? profileOf(user),
      };
      hosts.set(place, { node, address: addressText({ hostname, port, user }), exists: false });
    }
  }
  return { hosts: [...hosts.values()], profiles: [...profiles.values()], repeated };
}
