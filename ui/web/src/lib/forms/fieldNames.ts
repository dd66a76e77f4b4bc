/** What the names of fields mean to people, and which objects they refer to. */

import type { Kind } from "../../api/kinds";
import { fromPointer } from "./pointer";
import type { Field } from "./schema";

/** The types of action that some fields take. Other fields take all types. */
export const ACTION_TYPES: Record<string, string> = { deploy: "deploy-node", remove: "remove-node" };

/** The types of counter that a remote store takes. */
export const FORWARDED = ["linux", "jvm", "scrape", "remote-write"];

/** The kind of object whose name a field takes, so that the names can be offered. */
export function refersTo(name: string): Kind | null {
  const kinds: Record<string, Kind> = {
    deploy: "action",
    remove: "action",
    lowest: "counter",
    ec2_profile: "ec2-profile",
    machine_profile: "machine-profile",
    cluster: "cluster",
    clusters: "cluster",
    node: "node",
    jump: "node",
    ssh_profile: "ssh-profile",
    jvm: "jvm-profile",
    jvms: "jvm-profile",
    counter: "counter",
    counters: "counter",
    action: "action",
    trigger: "trigger",
    depends_on: "trigger",
    groups: "group",
    secret: "secret",
    file: "file",
    files: "file",
    modules: "file",
    hiera: "file",
    project: "project",
    job: "job",
    jobs: "job",
  };
  return kinds[name] ?? null;
}

/** `ssh_profile` as people read it. */
export function title(name: string): string {
  const words: Record<string, string> = {
    node: "host",
    nodes: "hosts",
    ssh: "SSH",
    ec2: "EC2",
    id: "ID",
    gib: "(GiB)",
    jvm: "JVM",
    jvms: "JVMs",
    url: "URL",
    env: "environment",
    mbean: "MBean",
  };
  const text = name
    .split("_")
    .map((word) => words[word] ?? word)
    .join(" ");
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function labelOf(field: Field): string {
  return field.label ?? title(field.name);
}

export function optionText(field: Field, value: unknown): string {
  return field.optionLabels?.[String(value)] ?? String(value);
}

/** The fields within an object, within the items of a list, or within the forms of a value. */
export function partsOf(field: Field): Field[] {
  const whole = field.type === "list" ? field.item : field;
  return whole.type === "object" ? whole.fields : whole.type === "variants" ? whole.shapes : [];
}

/** A JSON pointer in words: `When 1, Threshold`. With the fields of a form, it has their labels. */
export function placeText(pointer: string, fields: Field[] = []): string {
  const place: string[] = [];
  let within = fields;
  for (const part of fromPointer(pointer)) {
    if (!/^\d+$/.test(part)) {
      const field = within.find(({ name }) => name === part);
      place.push(field ? labelOf(field) : title(part));
      within = field ? partsOf(field) : [];
    } else if (place.length === 0) {
      place.push(`Document ${Number(part) + 1}`);
    } else {
      place.push(`${place.pop()} ${Number(part) + 1}`);
    }
  }
  return place.join(", ");
}

/** The fields of one step, among those of a job, a schedule or a trigger. */
export function stepFieldsIn(fields: readonly Field[]): Field[] {
  return fields.filter(({ name }) => name === "steps").flatMap(partsOf);
}
