/** What must still be filled in before a form can be saved: all fields at once, because the API names only the first. */

import type { Kind } from "../../api/kinds";
import { numberError } from "../typed/number";
import { type Path, toPointer } from "./pointer";
import { type Field, isOffered, TYPED } from "./schema";
import { NO_VARIABLES } from "./variables";

type Value = Record<string, unknown>;

/** Fields that only a new object needs. For a stored one the API takes them as optional: left out, they stay as they are. */
const AT_FIRST: Partial<Record<Kind, string>> = { secret: "value", user: "password" };

export function neededAtFirst(kind: Kind, fields: Field[]): Field[] {
  return fields.map((field) => {
    // The API takes an empty list, but a new object would then do nothing.
    if (field.type === "texts") {
      return { ...field, needsOne: field.required };
    }
    return field.name === AT_FIRST[kind] ? { ...field, required: true } : field;
  });
}

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== null && value !== "";
}

/** The message for each field that must be filled in or corrected, by its JSON pointer. */
export function missingIn(fields: readonly Field[], value: Value, path: Path = []): Map<string, string> {
  const found = new Map<string, string>();
  for (const field of fields.filter((one) => isOffered(one, value))) {
    const here = [...path, field.name];
    const given = value[field.name];
    if (isGiven(given)) {
      for (const [pointer, text] of missingWithin(field, given, here)) {
        found.set(pointer, text);
      }
    } else if (field.required && !isGiven(value[`${field.name}_base64`])) {
      found.set(toPointer(here), "This field is required.");
    }
  }
  return found;
}

function missingWithin(field: Field, given: unknown, here: Path): Map<string, string> {
  if (field.type === "number") {
    const wrong = numberError(given, field);
    return new Map(wrong ? [[toPointer(here), wrong]] : []);
  }
  if (field.type === "texts" && field.needsOne && Array.isArray(given) && given.length === 0) {
    return new Map([[toPointer(here), "Add at least one."]]);
  }
  if (field.name === TYPED && (typeof given !== "object" || Array.isArray(given))) {
    return new Map([[toPointer(here), NO_VARIABLES]]);
  }
  if (field.type === "object") {
    return missingIn(field.fields, given as Value, here);
  }
  if (field.type === "list" && Array.isArray(given)) {
    const { item } = field;
    const all = given.map((one, at) => missingWithin(item, one, [...here, at]));
    return new Map(all.flatMap((one) => [...one]));
  }
  if (field.type === "map") {
    const bare = Object.entries(given as Value).filter(([, value]) => value === null);
    return new Map(bare.map(([name]) => [toPointer([...here, name]), `It has no value: write \`${name}=…\`.`]));
  }
  if (field.type === "variants" && typeof given === "object") {
    const shape = field.shapes.find((one) => one.name in (given as Value));
    return shape ? missingIn([shape], given as Value, here) : new Map();
  }
  return new Map();
}
