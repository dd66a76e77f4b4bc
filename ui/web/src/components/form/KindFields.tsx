import type { Kind } from "../../api/kinds";
import type { Field } from "../../lib/forms/schema";
import { ActionFields } from "./ActionFields";
import { FileFields } from "./FileFields";
import type { FormState } from "./field";
import { SchemaForm } from "./SchemaForm";
import { SecretFields } from "./SecretFields";

/** All inputs for an object of a kind. */
export function KindFields({
  kind,
  isNew,
  ...form
}: {
  kind: Kind;
  fields: Field[];
  state: FormState;
  isNew: boolean;
}) {
  switch (kind) {
    case "action":
      return <ActionFields {...form} isNew={isNew} />;
    case "file":
      return <FileFields {...form} />;
    case "secret":
      return <SecretFields {...form} isNew={isNew} />;
    default:
      return <SchemaForm {...form} />;
  }
}
