import { useState } from "react";
import { labelOf, optionText } from "../../lib/forms/fieldNames";
import { errorsBelow, isSameAt, type Path, toPointer, valueAt, withValue } from "../../lib/forms/pointer";
import { type Field, refitted } from "../../lib/forms/schema";
import { errorWords, Words } from "../parts";

export interface FormState {
  value: Record<string, unknown>;
  onChange: (value: Record<string, unknown>) => void;
  /** What is wrong with fields, by JSON pointer. */
  errors: Map<string, string>;
  /** Fields that cannot be changed here. */
  fixed?: ReadonlySet<string>;
  /** The version that is edited. It changes when the form is saved. */
  version?: number | undefined;
  /** See `useAside`. Without it, each input keeps its own for as long as it is shown. */
  aside?: Map<string, unknown>;
}

/** A field of a form, and where its value is. */
export interface Part {
  field: Field;
  path: Path;
  state: FormState;
  label?: string;
}

/** Types with a single input, which also shows what is wrong within the value. */
const PARTLESS = new Set<Field["type"]>(["text", "texts", "lines", "number", "flag", "choice", "any"]);

function errorWithin(errors: Map<string, string>, pointer: string): string | undefined {
  return [...errors].find(([at]) => at.startsWith(`${pointer}/`))?.[1];
}

/** The value of a field, a function that changes it, and the properties that all Mantine inputs take. */
export function useField({ field, path, state, label }: Part) {
  const value = valueAt(state.value, path);
  const set = (next: unknown) => state.onChange(withValue(state.value, path, next) as Record<string, unknown>);
  const pointer = toPointer(path);
  const error =
    state.errors.get(pointer) ?? (PARTLESS.has(field.type) ? errorWithin(state.errors, pointer) : undefined);
  const common = {
    label: label ?? labelOf(field),
    description: field.description ? <Words text={field.description} /> : undefined,
    error: errorWords(error),
    required: field.required,
    "data-pointer": pointer,
    withAsterisk: field.required,
    placeholder:
      field.default !== undefined ? optionText(field, field.default) : field.example && `such as ${field.example}`,
  };
  return { value, set, common };
}

/** The font of inputs for scripts and the like. */
export const MONO = { input: { fontFamily: "var(--mono)", fontSize: "12.5px" } };

/** What was typed for types and forms that are not chosen now. Its keys begin with the pointer of their field. */
export function useAside(state: FormState): Map<string, unknown> {
  const [own] = useState(() => new Map<string, unknown>());
  return state.aside ?? own;
}

/** A function that fits an object to its new type. What that type does not have comes back with a type that has it. */
export function useRetype(fields: Field[], path: Path, state: FormState) {
  const aside = useAside(state);
  const key = `${toPointer(path)}#type`;
  return (object: FormState["value"]) => {
    const changed = refitted(object, (aside.get(key) ?? {}) as FormState["value"], fields);
    aside.set(key, changed.aside);
    return changed.value;
  };
}

/** Whether a field must be in sight, because it has an error or a value other than its default or its usual one. */
export function isInUse({ field, path, state }: Part): boolean {
  const value = valueAt(state.value, path) ?? "";
  const isEmpty = value === "" || (typeof value === "object" && Object.keys(value).length === 0);
  const isDefault = [field.default ?? (field.optionLabels ? undefined : false), field.usual].some((one) =>
    isSameAt(one, value, ""),
  );
  return !(isEmpty || isDefault) || state.errors.has(toPointer(path)) || errorsBelow(state.errors, path).length > 0;
}

/** The hint below the legend of a group of inputs. */
export function GroupHint({ field }: { field: Field }) {
  return (
    field.description && (
      <p className="hint">
        <Words text={field.description} />
      </p>
    )
  );
}
