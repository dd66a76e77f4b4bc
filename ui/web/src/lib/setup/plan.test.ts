import { expect, it } from "vitest";
import type { Listed } from "./address";
import { errorsOf, type HostsForm, planOf } from "./plan";

const keyWith = (cipher: string) => {
  const head = btoa(`openssh-key-v1\0\0\0\0${String.fromCharCode(cipher.length)}${cipher}\0\0\0`);
  return `-----BEGIN OPENSSH PRIVATE KEY-----\n${head}\n-----END OPENSSH PRIVATE KEY-----`;
};
const FORM: HostsForm = {
  text: "",
  name: "",
  cluster: "web",
  profile: null,
  user: "ops",
  key: keyWith("none"),
  passphrase: "",
  collects: true,
};
const host = (hostname: string, more?: Partial<Listed>): Listed => ({ hostname, groups: [], ...more });
const profiles = [{ name: "ops", user: "ops" }];
const nodes = [{ name: "web01", cluster: "old", hostname: "10.0.0.1", ssh_profile: "ops" }];

it("uses no name that exists, and adds no address twice", () => {
  const hosts = [
    host("10.0.0.1", { port: 22 }),
    host("10.0.0.2", { alias: "Web01" }),
    host("10.0.0.2"),
    host("::1", { user: "root" }),
    host("::1", { user: "root", port: 23 }),
  ];
  const plan = planOf(FORM, hosts, { nodes, profiles });
  expect(plan.hosts.map(({ node, exists }) => [node.name, node.ssh_profile, exists])).toEqual([
    ["web01", "ops", true],
    ["web01-2", "ops-2", false],
    ["host-1", "root", false],
    ["host-1-23", "root", false],
  ]);
  expect(plan.profiles.map(({ user }) => user)).toEqual(["ops", "root"]);
  expect(plan.repeated).toEqual(["10.0.0.2: its address is in the list twice"]);
});

it("gives the typed name only to a single host", () => {
  const names = (...hosts: Listed[]) =>
    planOf({ ...FORM, name: "shop" }, hosts, { nodes, profiles }).hosts.map(({ node }) => node.name);
  expect([names(host("a", { alias: "other" })), names(host("a"), host("b"))]).toEqual([["shop"], ["a", "b"]]);
});

it("logs in with the key that a peer has made, whatever was pasted before", () => {
  const form = { ...FORM, key: keyWith("aes256-ctr"), publicKey: "ssh-ed25519 AAAA" };
  expect(errorsOf(form, [host("a")], [])).toEqual({});
  expect(planOf(form, [host("a")], { nodes: [], profiles: [] }).profiles).toEqual([
    { name: "ops", user: "ops", key: { secret: "rscaler-ssh-key" } },
  ]);
});

it("names all errors of the form at once", () => {
  const errors = (user: string | null, more: Partial<HostsForm>) =>
    errorsOf({ ...FORM, ...more }, [host("web", { user })], profiles);
  expect(errors("me", { user: "" })).toEqual({});
  expect(Object.keys(errors(null, { user: "", cluster: "My web", key: "" }))).toEqual(["cluster", "user", "key"]);
  expect(errors(null, { key: "ssh-ed25519 AAAA" }).key).toContain("public key");
  expect(errors(null, { key: keyWith("aes256-ctr") }).passphrase).toContain("encrypted");
  expect(errors("root", { profile: "ops" })).toEqual({ profile: "It logs in as ops, but the list has root@web." });
});
