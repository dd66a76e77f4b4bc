import { type Field, isOffered } from "../../lib/forms/schema";
import { FieldInput } from "./FieldInput";
import { Fold } from "./Fold";
import { type FormState, isInUse, useRetype } from "./field";
import "./form.css";

const SHORT = new Set(["choice", "number", "flag", "texts"]);

function isShort(field: Field): boolean {
  return SHORT.has(field.type) || (field.type === "text" && !field.multiline);
}

interface Props {
  fields: Field[];
  state: FormState;
  /** The title of the rare fields. */
  foldTitle?: string | undefined;
}

/** A form made from the API's description of an object. Rare fields are folded. */
export function SchemaForm({ fields, state: given, foldTitle = "More options" }: Props) {
  const retype = useRetype(fields, [], given);
  const state: FormState = {
    ...given,
    onChange: (next) => given.onChange(next["type"] === given.value["type"] ? next : retype(next)),
  };
  const isShown = (field: Field) =>
    field.isFor?.(state.value) !== false || isInUse({ field, path: [field.name], state });
  const offered = fields.filter((one) => !state.fixed?.has(one.name) && isOffered(one, state.value) && isShown(one));
  const rare = offered.filter(({ isRare }) => isRare);
  return (
    <>
      <Rows fields={offered.filter(({ isRare }) => !isRare)} state={state} />
      {rare.length > 0 && (
        <Fold title={foldTitle} isNeeded={rare.some((field) => isInUse({ field, path: [field.name], state }))}>
          <Rows fields={rare} state={state} />
        </Fold>
      )}
    </>
  );
}

/** Short fields stand side by side. */
function Rows({ fields, state }: { fields: Field[]; state: FormState }) {
  const groups: Field[][] = [];
  for (const field of fields) {
    const last = groups.at(-1);
    if (last?.[0] && isShort(last[0]) && isShort(field)) {
      last.push(field);
    } else {
      groups.push([field]);
    }
  }
  return groups.map((group) => (
    <div key={group[0]?.name} className="two">
      {group.map((field) => (
        <FieldInput key={field.name} field={field} path={[field.name]} state={state} />
      ))}
    </div>
  ));
}
