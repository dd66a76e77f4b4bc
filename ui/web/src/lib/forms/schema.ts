/** Makes the fields of a form from the schemas in the API's description. */

import { LABELLED } from "../fleet/fleet";
import { MESSAGE_TYPES } from "../triggers/messages";
import { toPointer } from "./pointer";

export interface Schema {
  $ref?: string;
  type?: string | string[];
  enum?: unknown[];
  oneOf?: Schema[];
  properties?: Record<string, Schema>;
  required?: string[];
  items?: Schema;
  additionalProperties?: Schema | boolean;
  title?: string;
  description?: string;
  default?: unknown;
  example?: unknown;
  examples?: unknown[];
  pattern?: string;
  minimum?: number;
  maximum?: number;
  format?: string;
  readOnly?: boolean;
  writeOnly?: boolean;
}

export type Schemas = Record<string, Schema>;

interface Base {
  name: string;
  /** Without it, the label is made from the name. */
  label?: string;
  /** The labels of its options, by their values. */
  optionLabels?: Record<string, string>;
  description: string;
  required: boolean;
  optional: boolean;
  default?: unknown;
  /** A value that the API or the form fills in. Like the default, it is no reason to unfold the field. */
  usual?: unknown;
  example?: string;
  writeOnly: boolean;
  /** The types of object that have this field, if not all do. */
  only?: string[];
  /** Most people do not need it, so a form shows it only on request, or if it has a value. */
  isRare?: boolean;
  /** Whether it is of use to this object. If not, it is shown only while it has a value or an error. */
  isFor?: (object: Record<string, unknown>) => boolean;
}

export type Field = Base &
  (
    | {
        type: "text";
        format?: string | undefined;
        multiline: boolean;
        /** An entry, such as a label, exists because of its name. It stays if its text is deleted. */
        isEntry?: true;
        /** It takes a number, or a share such as `50%`. */
        isAmount?: true;
        /** It takes a text, or `true` or `false`. */
        takesFlag?: true;
      }
    /** With `percent`, it is the value of a scaling rule, and may be typed as `60%`. */
    | { type: "number"; integer: boolean; min?: number; max?: number; percent?: number }
    | { type: "flag" }
    /** `about` says what each option means. */
    | { type: "choice"; options: string[]; about?: Record<string, string> }
    | { type: "texts"; needsOne?: boolean }
    /** Texts with one line each, because they may contain spaces and commas. */
    | { type: "lines" }
    | { type: "list"; item: Field }
    /** A flat object is a form of a value, and its fields are directly in that value, not below its name. */
    | { type: "object"; fields: Field[]; isFlat?: true }
    | { type: "map"; item: Field }
    /** One of several forms: a fixed word, a text, an object with a single field, or a flat object. */
    | { type: "variants"; words: string[]; free: boolean; shapes: Field[]; secret: boolean }
    | { type: "any" }
  );

/** Fields whose text may have several lines. */
const MULTILINE = new Set([
  "script",
  "command",
  "content",
  "description",
  "stdin",
  "value",
  "reason",
  "body",
  "user_data",
  "known_hosts",
  "ca",
  "query",
  "expr",
]);

/** Lists of texts that are entered line by line. */
const LINES = new Set([
  "tasks",
  "pool",
  "host_authorities",
  "keep",
  "drop",
  "exclude_devices",
  "exclude_mounts",
  "includeObjectNames",
  "excludeObjectNames",
]);

/** The field whose values keep the types that they have in YAML. */
export const TYPED = "extra_vars";

/** Lists of single words. If there is only one, the API also takes and returns it without a list. */
const WORDS = new Set(["instance_type"]);

function resolve(schema: Schema, all: Schemas, depth = 0): Schema {
  if (schema.$ref && depth < 20) {
    const { $ref, ...own } = schema;
    const named = all[$ref.split("/").at(-1) ?? ""] ?? {};
    return { ...resolve(named, all, depth + 1), ...(/\/(Span|Expiry)$/.test($ref) && { format: "duration" }), ...own };
  }
  if (schema.oneOf) {
    const real = schema.oneOf.filter((one) => one.type !== "null");
    if (real.length === 1 && real[0]) {
      const { oneOf, ...own } = schema;
      return {
        ...resolve(real[0], all, depth + 1),
        ...own,
        type: schema.type ?? resolve(real[0], all, depth + 1).type ?? "any",
      };
    }
  }
  return schema;
}

function typeOf(schema: Schema): string | undefined {
  return Array.isArray(schema.type) ? schema.type.find((one) => one !== "null") : schema.type;
}

function example(schema: Schema): string | undefined {
  const found = schema.example ?? schema.examples?.[0];
  const one = Array.isArray(found) ? found[0] : found;
  return one === undefined || typeOf(schema) === "object" ? undefined : String(one);
}

/** The field for a value that takes one of several forms. */
function fieldOfForms(base: Base, schema: Schema, forms: Schema[], all: Schemas, depth: number): Field {
  const variants = forms.map((one) => resolve(one, all));
  if (variants.every((one) => one.properties?.["type"]?.enum)) {
    return { ...base, type: "object", fields: fieldsOf(schema, all, depth + 1) };
  }
  const words: string[] = [];
  const shapes: Field[] = [];
  let free = false;
  let secret = false;
  for (const variant of variants) {
    if (variant.enum) {
      words.push(...variant.enum.map(String));
    } else if (typeOf(variant) === "string") {
      free = true;
      secret = variant.writeOnly ?? false;
    } else if (variant.properties && variant.title) {
      const shape = fieldOf(variant.title, variant, all, true, depth + 1);
      shapes.push(shape.type === "object" ? { ...shape, isFlat: true } : shape);
    } else if (variant.properties && !variant.properties["set"]) {
      for (const [key, property] of Object.entries(variant.properties)) {
        const shape = fieldOf(key, property, all, true, depth + 1);
        shapes.push(shape.type === "text" ? { ...shape, isEntry: true } : shape);
      }
    }
  }
  if (shapes.length > 0) {
    return { ...base, type: "variants", words, free, shapes, secret };
  }
  if (variants.some((one) => typeOf(one) === "boolean")) {
    return { ...base, type: "text", multiline: false, takesFlag: true };
  }
  if (!free) {
    return { ...base, type: "choice", options: words };
  }
  if (variants.some((one) => typeOf(one) === "integer")) {
    return { ...base, type: "text", multiline: false, isAmount: true };
  }
  // It takes a text or a list of texts.
  return WORDS.has(base.name) ? { ...base, type: "texts" } : { ...base, type: "text", multiline: true };
}

/** The field for a property with this name and schema. */
export function fieldOf(name: string, given: Schema, all: Schemas, required = false, depth = 0): Field {
  const schema = resolve(given, all);
  const shown = example(schema);
  const base: Base = {
    name,
    description: schema.description ?? "",
    required,
    optional: !required,
    writeOnly: schema.writeOnly ?? false,
    ...(schema.default === undefined || schema.default === null ? {} : { default: schema.default }),
    ...(shown === undefined ? {} : { example: shown }),
  };
  if (depth > 8) {
    return { ...base, type: "any" };
  }
  if (schema.oneOf) {
    return fieldOfForms(base, schema, schema.oneOf, all, depth);
  }
  if (schema.enum) {
    return { ...base, type: "choice", options: schema.enum.filter((one) => one !== null).map(String) };
  }
  switch (typeOf(schema)) {
    case "boolean":
      return { ...base, type: "flag" };
    case "integer":
    case "number":
      return {
        ...base,
        type: "number",
        integer: typeOf(schema) === "integer",
        ...(schema.minimum === undefined ? {} : { min: schema.minimum }),
        ...(schema.maximum === undefined ? {} : { max: schema.maximum }),
      };
    case "array": {
      const item = fieldOf("item", schema.items ?? {}, all, true, depth + 1);
      return item.type === "text"
        ? { ...base, type: LINES.has(name) ? "lines" : "texts" }
        : { ...base, type: "list", item };
    }
    case "object":
      if (schema.properties) {
        return { ...base, type: "object", fields: fieldsOf(schema, all, depth + 1) };
      }
      if (typeof schema.additionalProperties === "object" && name !== TYPED) {
        const item = fieldOf("value", schema.additionalProperties, all, true, depth + 1);
        return {
          ...base,
          type: "map",
          item: item.type === "text" ? { ...item, multiline: false, isEntry: true } : item,
        };
      }
      return { ...base, type: "any" };
    case "string":
      return { ...base, type: "text", format: schema.format, multiline: MULTILINE.has(name) };
    default:
      return { ...base, type: "any" };
  }
}

/** Types of objects that only the control plane creates. */
const NOT_OFFERED = new Set(["terminal"]);

/** Types of actions that run on no host or on one machine. */
const SINGLE = new Set(["pause", "add-node", "deploy-node", "remove-node", "webhook", "email", "sync-project"]);
/** Fields that say how an action goes through many hosts. */
const ROLLING = new Set(["canary", "batch", "batch_pause", "order", "health", "parallelism", "max_failures"]);

/** The fields of actions that send messages. They follow the type, in this order. */
const MESSAGE_FIRST = "preset url token chat host port security username password from to subject body".split(" ");

/** The fields that say what a counter with labels or a query reads. They follow the type, in this order. */
const SOURCE_FIRST = "query scope default url via probe collect".split(" ");
/** The other fields of counters with labels. They follow those of all counters, in this order. */
const SOURCE_LATER = [
  ..."units processes keep drop username password token ca insecure".split(" "),
  ..."includeObjectNames excludeObjectNames lowercaseOutputName lowercaseOutputLabelNames".split(" "),
];

/** Fields that are shown last, in this order. */
const LAST = ["description", "labels"];
/** Fields in the order in which people think of them. All others follow. */
const FIRST = [
  [
    "name",
    "type",
    "cluster",
    "hostname",
    "hostname_from",
    "port",
    "region",
    "image_id",
    "launch_template",
    "launch_template_version",
    "instance_type",
    "subnets",
    "security_groups",
    "key_name",
    "instance_profile",
    "address",
    "public_ip",
    "load_balancers",
    "target_groups",
    "replace_unhealthy",
    "endpoint_url",
    "role_arn",
    "external_id",
    "spot",
    "on_demand_base",
    "on_demand_fallback",
    "metadata_tokens",
    "pool",
    "start",
    "stop",
    "create",
    "list",
    "delete",
    "machine_profile",
    "ec2_profile",
    "provider",
    "ssh_profile",
    "user",
    "role",
    "terminals",
    "secrets",
    "grants",
    "issuer",
    "client_id",
    "client_secret",
    "groups",
    "scopes",
    "user_claim",
    "groups_claim",
    "script",
    "fabfile",
    "playbook",
    "manifest",
    "project",
    "path",
    "repository",
    "ref",
    "tasks",
    "fab",
    "files",
    "variables",
    "extra_vars",
    "vault_password",
    "check",
    "noop",
    "diff",
    "tags",
    "skip_tags",
    "modules",
    "hiera",
    "facts",
    "jvm",
    "mbean",
    "attribute",
    "key",
    "operation",
    "signature",
    "args",
    "parse",
    "clusters",
    "measure",
    "counter",
    "expr",
    "op",
    "threshold",
    "value",
    "cron",
    "time_zone",
    "every",
    "min",
    "max",
  ],
  [
    "interval",
    "timeout",
    "parameters",
    "unit",
    "when",
    "match",
    "for",
    "steps",
    "notify",
    "per",
    "aggregate",
    "cooldown",
    "no_data",
    "group_wait",
    "repeat",
    "escalate",
    "depends_on",
    "flapping",
    "enabled",
    "deploy",
    "add",
    "remove",
    "rules",
    "cooldown_out",
    "cooldown_in",
    "health",
    "unhealthy",
    "unhealthy_for",
    "busy",
    "node",
    "node_labels",
    "trigger",
  ],
].flat();

/** The fields of an object that can be written, the required ones first. If the object has a `type`, the fields of all types. */
export function fieldsOf(schema: Schema, all: Schemas, depth = 0): Field[] {
  const fields = schema.oneOf ? fieldsOfTypes(schema.oneOf, all, depth) : ownFields(schema, all, depth);
  const rank = (field: Field) => {
    const message = field.only?.every((type) => MESSAGE_TYPES.includes(type)) ? MESSAGE_FIRST.indexOf(field.name) : -1;
    if (message >= 0) {
      return FIRST.indexOf("type") - FIRST.length + (message + 1) / 100;
    }
    const isOfSource = field.only?.every((type) => type === "query" || LABELLED.includes(type));
    if (isOfSource && SOURCE_FIRST.includes(field.name)) {
      return FIRST.indexOf("type") - FIRST.length + (SOURCE_FIRST.indexOf(field.name) + 1) / 100;
    }
    if (isOfSource && SOURCE_LATER.includes(field.name)) {
      return 1 + SOURCE_LATER.indexOf(field.name) / 100;
    }
    // Actions on hosts that exist seldom need a profile of their own.
    const first = field.name === "ssh_profile" && field.only?.includes("command") ? -1 : FIRST.indexOf(field.name);
    if (first >= 0) {
      return first - FIRST.length;
    }
    const last = LAST.indexOf(field.name);
    return last >= 0 ? 100 + last : field.required ? 0 : field.type === "object" || field.type === "list" ? 2 : 1;
  };
  return fields.sort((a, b) => rank(a) - rank(b));
}

function ownFields(schema: Schema, all: Schemas, depth: number): Field[] {
  const required = new Set(schema.required ?? []);
  return Object.entries(schema.properties ?? {})
    .filter(([name, property]) => !resolve(property, all).readOnly && name !== "kind")
    .map(([name, property]) => fieldOf(name, property, all, required.has(name), depth));
}

/** A field that is the same in several types is listed once. If it differs, each type has its own. */
function fieldsOfTypes(described: Schema[], all: Schemas, depth: number): Field[] {
  const nameOf = (one: Schema) => String(one.properties?.["type"]?.enum?.[0]);
  const types = described.filter((one) => !NOT_OFFERED.has(nameOf(one)));
  const names = types.map(nameOf);
  const found = new Map<string, { field: Field; only: string[] }>();
  for (const [at, one] of types.entries()) {
    const isOfUse = ({ name }: Field) =>
      !(SINGLE.has(nameOf(one)) && ROLLING.has(name)) &&
      !(LABELLED.includes(nameOf(one)) && name === "unit") &&
      !(nameOf(one) === "peers" && (name === "clusters" || name === "timeout"));
    for (const field of ownFields(one, all, depth).filter(isOfUse)) {
      const key = field.name === "type" ? "type" : JSON.stringify(field);
      const known = found.get(key) ?? { field, only: [] };
      known.only.push(names[at] ?? "");
      found.set(key, known);
    }
  }
  const about = Object.fromEntries(types.map((one, at) => [names[at], firstSentence(one.description ?? "")]));
  return [...found.values()].map(({ field, only }) =>
    field.name === "type"
      ? { ...field, description: "", type: "choice", options: names, about }
      : only.length === types.length
        ? field
        : { ...field, only },
  );
}

function firstSentence(text: string): string {
  return /^.*?\.(?=\s|$)/s.exec(text)?.[0] ?? text;
}

/** Whether the object has this field, according to its type. */
export function isOffered(field: Field, object: Record<string, unknown>): boolean {
  return field.only === undefined || field.only.includes(String(object["type"]));
}

/** Whether a form surely has an input for each of these places. Places within a field may have none. */
export function haveInputs(pointers: Iterable<string>, fields: Field[], object: Record<string, unknown>): boolean {
  const inputs = fields.filter((field) => isOffered(field, object) && field.type !== "object" && field.type !== "any");
  return [...pointers].every((pointer) => inputs.some(({ name }) => pointer === toPointer([name])));
}

/** An object whose type has changed, without the fields that the new type does not have. */
export function fitted(object: Record<string, unknown>, fields: Field[]): Record<string, unknown> {
  const known = new Set(fields.map((field) => field.name));
  const offered = new Set(fields.filter((field) => isOffered(field, object)).map((field) => field.name));
  return Object.fromEntries(Object.entries(object).filter(([name]) => offered.has(name) || !known.has(name)));
}

/** Like `fitted`, but what the new type does not have is set aside, and comes back with a type that has it. */
export function refitted(object: Record<string, unknown>, aside: Record<string, unknown>, fields: Field[]) {
  const all = { ...aside, ...object };
  const value = fitted(all, fields);
  return { value, aside: Object.fromEntries(Object.entries(all).filter(([name]) => !(name in value))) };
}

/** The value for a typed text; `undefined` removes the field. */
export function typedInto(field: Field, text: string): string | number | boolean | undefined {
  if (field.type === "text" && field.takesFlag && (text === "true" || text === "false")) {
    return text === "true";
  }
  if (field.type === "text" && field.isAmount && /^\d+$/.test(text)) {
    return Number(text);
  }
  return text === "" && !(field.type === "text" && field.isEntry) ? undefined : text;
}

/** Whether this is the API's sign for a stored credential, which it never shows. Sent back, it leaves the credential as it is. */
export function isKept(value: unknown): boolean {
  return value !== null && typeof value === "object" && "set" in value;
}

/**
 * An object with these fields, with a first value for each that it needs and does not have yet. The type comes before the fields
 * that depend on it.
 */
export function blank(fields: Field[], given: Record<string, unknown> = {}): Record<string, unknown> {
  const start = { ...given };
  for (const field of fields) {
    // A trigger can do without steps and a user without a role, but most have them.
    const isUsual = ["steps", "role"].includes(field.name) && field.only === undefined;
    if (!(field.required || isUsual) || field.name in start || !isOffered(field, start)) {
      continue;
    }
    if (field.type === "list") {
      start[field.name] = [field.item.type === "object" ? blank(field.item.fields) : ""];
    } else if (field.type === "texts") {
      start[field.name] = [];
    } else if (field.type === "choice") {
      start[field.name] = field.options[0];
    }
  }
  return start;
}
