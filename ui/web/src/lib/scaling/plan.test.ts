import { expect, it } from "vitest";
import {
  documentsOf,
  type Existing,
  filled,
  isMeasured,
  launchable,
  machineErrors,
  neededKeys,
  poolWarning,
  refusedInputs,
  type ScalingForm,
  sizeErrors,
} from "./plan";

const EXISTING = {
  clusters: [{ name: "db" }, { name: "web" }],
  nodes: [
    { name: "web01", cluster: "web", ssh_profile: "ops", jvms: ["shop", "old"] },
    { name: "web02", cluster: "web", ssh_profile: "ops", jvms: ["shop"] },
  ],
  policies: [{ name: "web", cluster: "db" }],
  actions: [{ name: "web-set-up", type: "command" }],
  counters: [{ name: "linux", type: "linux", clusters: ["db"] }],
  sshProfiles: [{ name: "dba" }, { name: "ops" }],
  machineProfiles: [{ name: "spare", pool: ["10.0.0.9"] }],
  ec2Profiles: [{ name: "aws" }],
} as unknown as Existing;

const form = (entered: Partial<ScalingForm> = {}) =>
  filled({ pool: "10.0.0.21\n10.0.0.22:2222", ...entered }, EXISTING);

it("needs only the addresses if the rest follows from the cluster", () => {
  expect(form()).toMatchObject({ cluster: "web", ssh: "ops", measure: "cpu", target: 60, min: 2, max: 4 });
  expect({ ...machineErrors(form(), EXISTING), ...sizeErrors(form()) }).toEqual({});
  expect(form({ source: "machine-profile/spare" }).max).toBe(3);
  expect([isMeasured("web", EXISTING), isMeasured("db", EXISTING)]).toEqual([false, true]);
});

it("promises no more hosts than the pool has", () => {
  expect([3, 1, -1].map((change) => launchable(change, form(), EXISTING))).toEqual([2, 1, -1]);
  expect(launchable(3, form({ source: "ec2-profile/aws" }), EXISTING)).toBe(3);
});

it("guesses neither among clusters nor among log-ins", () => {
  expect(filled({}, { ...EXISTING, policies: [] })).toMatchObject({ cluster: "", ssh: "" });
});

it("creates objects under free names, and replaces none", () => {
  const documents = documentsOf(form({ actions: ["base"], script: "true" }), EXISTING);
  expect(documents.map(({ kind, name, version }) => `${kind} ${name} ${version}`)).toEqual([
    "machine-profile web-pool 0",
    "action web-set-up-2 0",
    "action web-add-host 0",
    "scaling-policy web-2 0",
  ]);
  expect(documents[0]).toMatchObject({ pool: ["10.0.0.21", "10.0.0.22:2222"] });
  expect(documents[2]).toMatchObject({
    machine_profile: "web-pool",
    jvms: ["shop"],
    steps: [{ action: "base" }, { action: "web-set-up-2" }],
  });
  expect(documents[3]).toMatchObject({ deploy: "web-add-host", rules: [{ measure: "cpu", value: 60 }] });
});

it("goes on with the pool that the check has stored, or with a profile that exists", () => {
  const stored = { name: "web-pool", version: 2 };
  expect(documentsOf(form(), EXISTING, stored)[0]).toMatchObject(stored);
  const [deploy, ...rest] = documentsOf(form({ source: "ec2-profile/aws" }), EXISTING, stored);
  expect(deploy).toMatchObject({ type: "deploy-node", ec2_profile: "aws", steps: [] });
  expect(rest).toHaveLength(1);
});

it("says what is wrong with the machines", () => {
  const wrong = (entered: Partial<ScalingForm>) => machineErrors(form(entered), EXISTING);
  expect(wrong({ pool: "a.example, [2001:db8::1]:22 2001:db8::2" })).toEqual({});
  expect(wrong({ pool: " \n" }).pool).toMatch(/at least one/);
  expect(wrong({ pool: "ops@a b:ssh" }).pool).toMatch(/not ops@a, b:ssh\. The user comes from/);
  expect(wrong({ cluster: "db" }).cluster).toBe("db has a scaling policy already.");
});

it("refuses a share that is meant as a percentage, and limits that cross", () => {
  expect(sizeErrors(form({ target: 0.6 })).target).toMatch(/such as 60/);
  expect(sizeErrors(form({ measure: "load", target: 0.6 }))).toEqual({});
  expect(sizeErrors(form({ min: 5, max: 4, target: undefined }))).toEqual({
    target: "This field is required.",
    max: "It must be at least 5.",
  });
  expect(poolWarning(form({ max: 9 }), EXISTING)).toBe("The pool has 2 free hosts, so web can't grow beyond 4.");
  expect(poolWarning(form({ max: 9, source: "ec2-profile/aws" }), EXISTING)).toBeNull();
});

it("puts what the API refuses at its input", () => {
  const refused = new Map(
    Object.entries({ "/0/pool/1": "a", "/2/rules/0/value": "b", "/ssh_profile": "c", "/1/name": "d" }),
  );
  expect(refusedInputs(refused)).toEqual({ pool: "a", target: "b", ssh: "c" });
});

it("knows where a strict profile needs host keys", () => {
  const sources = ["pool", "machine-profile/spare", "machine-profile/vm", "ec2-profile/aws"];
  expect(sources.map((source) => neededKeys(form({ source }), EXISTING))).toEqual(["pool", "pool", "scripts", null]);
});
