import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { KINDS } from "../../api/kinds";
import { placeText, refersTo, title } from "./fieldNames";
import {
  blank,
  type Field,
  fieldsOf,
  fitted,
  haveInputs,
  isKept,
  isOffered,
  refitted,
  type Schema,
  typedInto,
} from "./schema";

const all = JSON.parse(readFileSync("openapi.json", "utf8")).components.schemas as Record<string, Schema>;
const fields = (name: string) => fieldsOf(all[name] as Schema, all);
const one = (list: Field[], name: string) => list.find((field) => field.name === name);

it("makes a form of every kind, without what cannot be written", () => {
  for (const kind of Object.values(KINDS)) {
    const list = fields(kind.schema);
    expect(list[0]?.name).toBe("name");
    for (const hidden of ["version", "created", "updated", "kind"]) {
      expect(one(list, hidden)).toBeUndefined();
    }
    expect(list.filter((field) => field.type === "any" && field.name !== "extra_vars")).toEqual([]);
  }
});

it("knows texts that may live elsewhere, words, spans, lists and maps", () => {
  const action = fields("Action");
  expect(one(action, "script")).toMatchObject({ type: "variants", free: true });
  expect(one(action, "retry")).toMatchObject({ type: "object" });
  expect(one(action, "env")).toMatchObject({ type: "map" });
  expect(one(action, "for")).toMatchObject({ type: "text" });
  expect(one(fields("Counter"), "parse")).toMatchObject({ type: "variants", free: false });
  expect(one(fields("Counter"), "clusters")).toMatchObject({ type: "texts", required: true });
  expect(one(fields("Trigger"), "when")).toMatchObject({ type: "list" });
  expect(one(fields("Node"), "port")).toMatchObject({ type: "number", optional: true });
});

it("names places as the labels of a form do", () => {
  expect(placeText("/ssh_profile")).toBe("SSH profile");
  expect(placeText("/when/0/threshold")).toBe("When 1, Threshold");
  expect(placeText("/11/name")).toBe("Document 12, Name");
});

it("knows credentials, which are typed and not shown", () => {
  expect(one(fields("SshProfile"), "password")).toMatchObject({ type: "variants", free: true, secret: true });
  expect(one(fields("JvmProfile"), "trust_store")).toMatchObject({ type: "variants", secret: false });
  const shapes = (one(fields("SshProfile"), "key") as { shapes: Field[] }).shapes;
  expect(shapes.map((shape) => shape.name)).toEqual(["secret"]);
  expect([{ set: true }, { secret: "a" }, "typed", undefined].map(isKept)).toEqual([true, false, false, false]);
});

it("begins a new object with what it needs", () => {
  expect(blank(fields("Trigger"))).toMatchObject({ steps: [{}] });
  expect(title("ssh_profile")).toBe("SSH profile");
  expect(blank(fields("Action"))).toEqual({ type: "command" });
});

it("takes the tasks of a Fabric script line by line, because they have commas and spaces", () => {
  const offered = fields("Action").filter((field) => isOffered(field, { type: "fabric" }));
  expect(offered.slice(2, 6).map(({ name }) => name)).toEqual(["fabfile", "project", "path", "tasks"]);
  expect(one(offered, "tasks")).toMatchObject({ type: "lines", required: true, example: "deploy:version=2.5" });
  expect(one(offered, "fabfile")).toMatchObject({ type: "variants", free: true });
  expect(refersTo("files")).toBe("file");
});

it("begins the form of each action with what it runs, and offers no terminals", () => {
  const first = (type: string) =>
    fields("Action")
      .filter((field) => isOffered(field, { type }))
      .slice(2, 5)
      .map(({ name }) => name);
  expect(first("ansible")).toEqual(["playbook", "project", "path"]);
  expect(first("puppet")).toEqual(["manifest", "project", "path"]);
  expect(first("add-node")).toEqual(["hostname_from", "ssh_profile", "timeout"]);
  expect(one(fields("Action"), "type")).toMatchObject({ options: expect.not.arrayContaining(["terminal"]) });
});

it("keeps a label whose value is emptied, and what a text is taken from", () => {
  const labels = one(fields("Node"), "labels") as { item: Field };
  const script = one(fields("Action"), "script") as { shapes: Field[] };
  expect([labels.item, ...script.shapes].map((field) => typedInto(field, ""))).toEqual(["", "", ""]);
  expect(typedInto(one(fields("Node"), "hostname") as Field, "")).toBeUndefined();
});

it("offers the fields of an object's type", () => {
  const offered = (object: Record<string, unknown>) =>
    fields("Counter")
      .filter((field) => isOffered(field, object))
      .map((field) => field.name);
  expect(offered({ type: "ssh" })).toContain("script");
  expect(offered({ type: "ssh" })).not.toContain("mbean");
  expect(offered({ type: "push" })).not.toContain("script");
  expect(offered({ type: "ssh" })).toEqual(expect.arrayContaining(["type", "interval"]));
  expect(offered({ type: "jmx" })).toEqual(expect.arrayContaining(["mbean", "attribute", "key", "rate", "interval"]));
  expect(one(fields("Counter"), "attribute")?.description).toMatch(/^The attribute to read/);
  expect(fields("Action").filter((field) => field.name === "args")).toHaveLength(2);
  expect(one(fields("Action"), "type")).toMatchObject({ options: expect.arrayContaining(["command", "pause"]) });
});

it("offers in each item of a list the fields of its type", () => {
  const { item } = one(fields("ScalingPolicy"), "rules") as { item: { fields: Field[] } };
  const offered = (type: string) => item.fields.filter((field) => isOffered(field, { type })).map(({ name }) => name);
  expect(offered("target")).toEqual(["type", "measure", "counter", "expr", "value", "aggregate", "instance"]);
  expect(offered("step").slice(0, 6)).toEqual(["type", "measure", "counter", "expr", "op", "threshold"]);
  expect(offered("schedule").slice(0, 3)).toEqual(["type", "cron", "time_zone"]);
  expect(one(item.fields, "type")).toMatchObject({ about: { step: "Adds or removes hosts while a condition holds." } });
  const was = { type: "step", counter: "load1", value: 2 };
  expect(blank(item.fields, fitted(was, item.fields))).toEqual({ type: "step", counter: "load1", op: ">" });
});

it("keeps the order of the first fields, however many there are", () => {
  const names = fields("ScalingPolicy").map(({ name }) => name);
  expect(names.indexOf("cooldown_in")).toBeLessThan(names.indexOf("dry_run"));
});

it("sends an amount as a number or a share, and a single word like a list", () => {
  const { item } = one(fields("ScalingPolicy"), "rules") as { item: { fields: Field[] } };
  const add = one(item.fields, "add") as Field;
  expect(["2", "50%", "5 %", ""].map((text) => typedInto(add, text))).toEqual([2, "50%", "5 %", undefined]);
  expect(one(fields("Ec2Profile"), "instance_type")).toMatchObject({ type: "texts" });
  expect(one(fields("Action"), "choose")).toMatchObject({ words: ["oldest", "newest", "billing-hour"], free: false });
});

it("drops what the new type of an object does not have", () => {
  const was = { name: "a", type: "push", script: "true", unit: "load", clusters: ["web"] };
  expect(fitted(was, fields("Counter"))).toEqual({ name: "a", type: "push", unit: "load", clusters: ["web"] });
});

it("does not count on an input for a place within a field", () => {
  const has = (pointer: string) => haveInputs([pointer], fields("Schedule"), {});
  expect(["/cron", "/steps/0/with/version", "/other", ""].map(has)).toEqual([true, false, false, false]);
});

it("brings back what was typed when the type is changed back", () => {
  const pause = refitted({ type: "pause", script: "uptime" }, {}, fields("Action"));
  expect(pause.value).toEqual({ type: "pause" });
  const back = refitted({ type: "command", for: "1m" }, pause.aside, fields("Action"));
  expect(back).toEqual({ value: { type: "command", script: "uptime" }, aside: { for: "1m" } });
});

it("offers canaries only for actions that run on many hosts", () => {
  const canary = one(fields("Action"), "canary") as Field;
  const types = ["command", "copy", "pause", "deploy-node"];
  expect(types.filter((type) => isOffered(canary, { type }))).toEqual(["command", "copy"]);
});
