/**
 * Reads a document as people type it. The API has the same rules (`api/documents/shape.rs`), and would take these forms too;
 * they are applied here because the form shows the same value.
 */

import type { Document, Pair } from "yaml";
import { type Field, isOffered, TYPED } from "./schema";

type Yaml = typeof import("yaml");
type Value = Record<string, unknown>;

const NUMBER = /^([+-]?(0|[1-9]\d*)(\.\d*)?(e[+-]?\d+)?|0x[\da-f]+)$/i;

/** The value of a document, in which `1.10` and `True` are still texts, and a field with nothing after it is `undefined`. */
export function valuesAsTyped(yaml: Yaml, document: Document): unknown {
  // Among the values for parameters, `True` is the text `true`.
  const isArguments = (pair: unknown) => yaml.isPair(pair) && String((pair as Pair).key) === "with";
  const isTyped = (pair: unknown) => yaml.isPair(pair) && String((pair as Pair).key) === TYPED;
  yaml.visit(document, {
    Scalar(_key, scalar, path) {
      const { value, source } = scalar;
      if (value === null && source === "") {
        scalar.value = undefined;
      } else if (path.some(isTyped)) {
        return;
      } else if (typeof value === "number" || (typeof value === "boolean" && !path.some(isArguments))) {
        scalar.value = JSON.stringify(value) === source ? value : source;
      }
    },
  });
  return document.toJS();
}

/** An object with each value in the form that its field takes. What is unclear stays as it is, and the API says why. */
export function fittedToFields(object: Value, fields: Field[]): Value {
  // A grant without `clusters` or `labels` would hold for more than was meant.
  const isGrant = ["role", "clusters"].every((name) => fields.some((field) => field.name === name));
  const entries = Object.entries(object).flatMap(([name, value]): [string, unknown][] => {
    const field = fields.find((one) => one.name === name && isOffered(one, object));
    if (value === undefined || value === null) {
      return field && !isGrant ? [] : [[name, null]];
    }
    return [[name, fittedTo(field, value)]];
  });
  return Object.fromEntries(entries);
}

function fittedTo(field: Field | undefined, value: unknown): unknown {
  switch (field?.type) {
    case "flag":
      return /^(true|yes|y|on|false|no|n|off)$/i.test(textOf(value)) ? /^(t|y|on)/i.test(textOf(value)) : kept(value);
    case "number":
      return NUMBER.test(textOf(value)) ? Number(value) : kept(value);
    case "text":
      return field.isAmount ? kept(value) : asText(value);
    case "choice":
    case "variants":
      return asText(value);
    case "texts":
    case "lines":
      return listOf(value, asText);
    case "list":
      return listOf(value, (item) => fittedTo(field.item, item));
    case "map":
      return mapValues(value, (one) => (one === undefined && field.name !== "with" ? "" : fittedTo(field.item, one)));
    case "object":
      return isObject(value) ? fittedToFields(value, field.fields) : kept(value);
    default:
      return kept(value);
  }
}

function listOf(value: unknown, convert: (item: unknown) => unknown): unknown {
  if (Array.isArray(value)) {
    return value.map(convert);
  }
  // `a, b` and `-l -a` may be meant as two items.
  const isOne = isObject(value) ? Object.keys(value).length > 0 : /^[^\s,]+$/.test(textOf(value));
  return isOne ? [convert(value)] : kept(value);
}

function isObject(value: unknown): value is Value {
  return value !== null && typeof value === "object" && !Array.isArray(value);
}

/** The text of a scalar; empty for any other value. */
function textOf(value: unknown): string {
  return value === undefined || typeof value === "object" ? "" : String(value);
}

function asText(value: unknown): unknown {
  return typeof value === "number" || typeof value === "boolean" ? String(value) : kept(value);
}

/** The value with `null` for each empty field, which JSON would otherwise leave out. */
function kept(value: unknown): unknown {
  if (Array.isArray(value)) {
    return value.map(kept);
  }
  return isObject(value) ? mapValues(value, kept) : (value ?? null);
}

function mapValues(value: unknown, map: (one: unknown) => unknown): unknown {
  return isObject(value) ? Object.fromEntries(Object.entries(value).map(([name, one]) => [name, map(one)])) : value;
}
