import { FieldInput } from "../../../components/form/FieldInput";
import { Fold } from "../../../components/form/Fold";
import { type FormState, isInUse } from "../../../components/form/field";
import { errorWords } from "../../../components/parts";
import { type Path, toPointer, withValue } from "../../../lib/forms/pointer";
import type { Field } from "../../../lib/forms/schema";

/** Some fields of the object at `path`. */
export interface Parts {
  fields: Field[];
  path: Path;
  state: FormState;
}

/** The values that the API fills in. They are no reason to unfold their fields. */
const USUAL: Record<string, unknown> = {
  missed: "recent",
  overlap: "skip",
  enabled: true,
  on_failure: "stop",
  when: "succeeded",
};

export function setAt(state: FormState, path: Path, value: unknown): void {
  state.onChange(withValue(state.value, path, value) as FormState["value"]);
}

export function errorAt(state: FormState, path: Path) {
  return errorWords(state.errors.get(toPointer(path)));
}

export function Inputs({ fields, path, state }: Parts) {
  return (
    <div className="two">
      {fields.map((field) => (
        <FieldInput key={field.name} field={field} path={[...path, field.name]} state={state} />
      ))}
    </div>
  );
}

export function MoreOptions({ title, ...parts }: Parts & { title: string }) {
  const { fields, state } = parts;
  const isNeeded = fields.some((field) =>
    isInUse({ field: { ...field, usual: USUAL[field.name] }, path: [...parts.path, field.name], state }),
  );
  return (
    <Fold title={title} isNeeded={isNeeded}>
      <Inputs {...parts} />
    </Fold>
  );
}
