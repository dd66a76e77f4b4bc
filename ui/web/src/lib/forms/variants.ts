/** Fields that take one of several forms: a word such as `strict`, a text, or a reference such as `{secret: NAME}`. */

import { optionText } from "./fieldNames";
import { type Field, isKept } from "./schema";

type Variants = Extract<Field, { type: "variants" }>;

export function isFlat(shape: Field): shape is Extract<Field, { type: "object" }> {
  return shape.type === "object" && shape.isFlat === true;
}

/** Which form a value has: `kept`, `text`, `of:secret` for a reference, one of the field's words, or `""` for no value. */
export function formOf({ words, shapes }: Variants, value: unknown): string {
  if (isKept(value)) {
    return "kept";
  }
  if (typeof value === "string") {
    return words.includes(value) ? value : "text";
  }
  if (value === null || typeof value !== "object") {
    return "";
  }
  const name = (shapes.find((shape) => shape.name in value) ?? shapes.find(isFlat))?.name ?? Object.keys(value)[0];
  return name ? `of:${name}` : "";
}

/** The value with which a form begins when it is chosen. */
export function emptyIn({ words, shapes }: Variants, form: string | null): unknown {
  switch (form) {
    case "":
    case null:
      return undefined;
    case "text":
      return "";
    case "kept":
      return { set: true };
    default:
      if (shapes.some((shape) => isFlat(shape) && form === `of:${shape.name}`)) {
        return {};
      }
      return words.includes(form) ? form : { [form.slice("of:".length)]: "" };
  }
}

/** The forms to choose from, while `form` is chosen. A stored credential can be kept if the field had one: `wasKept`. */
export function formsFor(field: Variants, form: string, wasKept: boolean): { value: string; label: string }[] {
  const { words, shapes, free } = field;
  return [
    ...(field.optional
      ? [{ value: "", label: field.default === undefined ? "none" : `default (${optionText(field, field.default)})` }]
      : []),
    ...(wasKept || form === "kept" ? [{ value: "kept", label: "set, not shown" }] : []),
    ...(free ? [{ value: "text", label: form === "kept" ? "enter a new one…" : "enter it here" }] : []),
    ...words.map((word) => ({ value: word, label: optionText(field, word) })),
    ...shapes.map(({ name }) => ({
      value: `of:${name}`,
      label: field.optionLabels?.[name] ?? (free ? `from a ${name}` : `${name.replaceAll("_", " ")}…`),
    })),
  ];
}

/** Services whose address is a credential. */
const SECRET_URL = new Set<unknown>(["slack", "mattermost", "teams"]);

/** A field with only the forms that its object allows. A value in another form stays in sight, so that it can be corrected. */
export function narrowed(field: Variants, form: string, object: Record<string, unknown>): Variants {
  // Only a counter that has `prometheus` already may keep it.
  if (field.name === "parse") {
    return { ...field, words: field.words.filter((word) => word !== "prometheus" || form === word) };
  }
  if (field.name !== "url" || !SECRET_URL.has(object["preset"])) {
    return field;
  }
  const shapes = field.shapes.filter(({ name }) => name === "secret" || form === `of:${name}`);
  return { ...field, free: form === "text", shapes };
}
