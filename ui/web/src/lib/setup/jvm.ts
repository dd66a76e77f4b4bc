/** Turns the form "Add a JVM" into profiles. A JVM that the search finds needs none of this: a peer saves it. */

import type { Schemas } from "../../api/client";

type Node = Schemas["Node"];
export type Profile = Schemas["JvmProfile"];
export type Transport = NonNullable<Profile["transport"]>;

export interface JvmForm {
  /** A JVM profile that exists; `null` to make one of the other fields. */
  profile: string | null;
  /** A port or a URL. */
  address: string;
  /** What names a JVM that is read without a port; `null` if it has one. */
  process: string | null;
  /** Names of hosts, and of clusters after `CLUSTER`. Empty: all hosts. */
  places: string[];
  transport: Transport | "auto";
  user: string;
  password: string;
  tls: boolean;
  certificates: string;
}

export type JvmErrors = Partial<Record<keyof JvmForm, string>>;

/** No name has a colon. */
export const CLUSTER = "cluster:";

/** The options of an input that chooses among these hosts and their clusters. */
export function placeOptions(nodes: readonly Node[]) {
  const clusters = [...new Set(nodes.map(({ cluster }) => cluster))].sort();
  return [
    { group: "Clusters", items: clusters.map((name) => ({ value: CLUSTER + name, label: `cluster ${name}` })) },
    { group: "Hosts", items: nodes.map(({ name }) => name) },
  ];
}

/** The hosts and clusters that the address of a form names. */
export function placesIn(params: URLSearchParams): string[] {
  return [...params.getAll("node"), ...params.getAll("cluster").map((cluster) => CLUSTER + cluster)];
}

export function chosenHosts({ places }: JvmForm, nodes: readonly Node[]): Node[] {
  const isChosen = ({ name, cluster }: Node) => places.includes(name) || places.includes(CLUSTER + cluster);
  return nodes.filter((node) => places.length === 0 || isChosen(node));
}

const isHttp = (address: string) => /^https?:\/\//.test(address);
const isUrl = (address: string) => isHttp(address) || address.startsWith("service:jmx:");

export function jvmErrors(form: JvmForm, hosts: readonly Node[], profiles: readonly Profile[]): JvmErrors {
  const errors: JvmErrors = {};
  const stored = profiles.find(({ name }) => name === form.profile);
  const password = form.process === null && form.password;
  if (hosts.length === 0) {
    errors.places = "Choose at least one host.";
  } else if (form.places.length === 0 && hosts.length > 1 && (form.profile === null ? password : stored?.user)) {
    errors.places = "Choose the hosts, because each of them is sent the password.";
  }
  if (form.profile !== null) {
    return stored ? errors : { ...errors, profile: "Choose a profile." };
  }
  if (form.process !== null) {
    return form.process.trim()
      ? errors
      : { ...errors, process: "Say which JVM to read: enter its JAR, its main class or its unit." };
  }
  const address = form.address.trim();
  if (!isUrl(address) && !(/^\d+$/.test(address) && Number(address) >= 1 && Number(address) <= 65_535)) {
    errors.address = "Enter a port from 1 to 65535, or a URL that begins with service:jmx: or http://.";
  } else if (isUrl(address) && !address.includes("{host}") && hosts.length > 1 && !form.transport.endsWith("-ssh")) {
    errors.address = "All hosts would show the same JVM. Write {host} in place of its address, or choose one host.";
  }
  if (Boolean(form.user) !== Boolean(form.password)) {
    errors[form.user ? "password" : "user"] = "Enter both the user and the password, or neither.";
  }
  return errors;
}

/** A stored profile of the same name would be checked against its hosts. */
export function nameForTest(profiles: readonly Profile[]): string {
  return freeName("new", (name) => profiles.some((one) => one.name === name));
}

/** The profiles to try on a host, in order. SSH comes first, because it needs no open port and is encrypted. */
export function candidates(form: JvmForm, node: Node, profiles: readonly Profile[]): Profile[] {
  if (form.profile !== null) {
    return profiles.filter(({ name }) => name === form.profile);
  }
  if (form.process !== null) {
    return [{ name: nameForTest(profiles), transport: "hsperfdata", process: form.process.trim() }];
  }
  const address = form.address.trim();
  const tls = form.tls || address.startsWith("https:");
  const common = {
    name: nameForTest(profiles),
    ...(isUrl(address) ? { url: address } : { port: Number(address) }),
    ...(form.user && { user: form.user, password: form.password }),
    tls,
    ...(tls && form.certificates.trim() && { trust_store: form.certificates }),
  };
  const direct = isHttp(address) ? "jolokia" : "rmi";
  const usual: Transport[] = node.ssh_profile ? [`${direct}-over-ssh`, direct] : [direct];
  return (form.transport === "auto" ? usual : [form.transport]).map((transport) => ({ ...common, transport }));
}

/** The name under which a host has a JVM at this port or URL, or of this process, already. */
export function knownAs(node: Node, { port, url, process }: Profile, profiles: readonly Profile[]): string | undefined {
  const isSame = (one: Profile) =>
    process ? one.process === process : url ? one.url === url : one.port === port || one.url?.includes(`:${port}/`);
  return profiles.find((one) => node.jvms?.includes(one.name) && isSame(one))?.name;
}

function freeName(wanted: string, isTaken: (name: string) => boolean, port?: number | null): string {
  const stem = port ? `${wanted.slice(0, 50)}-${port}` : wanted.slice(0, 50);
  let name = isTaken(wanted) ? stem : wanted;
  for (let number = 2; isTaken(name); number += 1) {
    name = `${stem}-${number}`;
  }
  return name;
}

/** Passwords can't be compared, so a profile with one is never shared unasked. */
function fits(stored: Profile, wanted: Profile): boolean {
  const place = ({ port, url, process, transport }: Profile) => `${port ?? url ?? process} ${transport ?? "rmi"}`;
  return place(stored) === place(wanted) && [stored, wanted].every(({ user, tls }) => !user && !tls);
}

/** A host on which a profile has worked. */
export interface Found {
  node: Node;
  profile: Profile;
}

/** The profiles to create, and the JVM of each host. Equal JVMs share a profile, and none that exists is changed. */
export function planJvms(found: readonly Found[], wanted: string, profiles: readonly Profile[]) {
  const created: Profile[] = [];
  const nameOf = (profile: Profile) => {
    const known = profiles.some(({ name }) => name === profile.name)
      ? profile
      : created.find(({ transport }) => transport === profile.transport);
    if (known) {
      return known.name;
    }
    const isTaken = (name: string) => [...profiles, ...created].some((one) => one.name === name && !fits(one, profile));
    const name = freeName(wanted, isTaken, profile.port);
    if (profiles.every((one) => one.name !== name)) {
      created.push({ ...profile, name });
    }
    return name;
  };
  const jvms = found.map(({ node, profile }) => ({ node, jvm: nameOf(profile) }));
  return { created, jvms };
}

export type JvmPlan = ReturnType<typeof planJvms>;
