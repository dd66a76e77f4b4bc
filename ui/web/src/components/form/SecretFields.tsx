import { Switch } from "@mantine/core";
import { useState } from "react";
import type { Field } from "../../lib/forms/schema";
import type { FormState } from "./field";
import { Masked } from "./Masked";
import { SchemaForm } from "./SchemaForm";

/** The fields of a secret. Its value is text or base64; the API has a field for each of these. */
export function SecretFields({ fields, state, isNew }: { fields: Field[]; state: FormState; isNew: boolean }) {
  const [isBinary, setBinary] = useState(state.value["value_base64"] !== undefined);
  const rest = fields.filter((field) => field.name !== "value" && field.name !== "value_base64");
  const { value: text, value_base64: bytes, ...others } = state.value;
  const typed = String(bytes ?? text ?? "");
  const put = (next: string, binary: boolean) =>
    state.onChange(next === "" ? others : { ...others, [binary ? "value_base64" : "value"]: next });
  return (
    <>
      <SchemaForm fields={rest.filter((field) => field.name === "name")} state={state} />
      <Masked
        label="Value"
        description={
          isNew
            ? "Once it is saved, nobody can read it here."
            : "Nobody can read the present value. Leave this empty to keep it."
        }
        required={isNew}
        error={state.errors.get("/value") ?? state.errors.get("/value_base64")}
        value={typed}
        onChange={(event) => put(event.currentTarget.value, isBinary)}
      />
      <Switch
        label="The value is not text: I enter it in base64"
        checked={isBinary}
        onChange={(event) => {
          setBinary(event.currentTarget.checked);
          put(typed, event.currentTarget.checked);
        }}
      />
      <SchemaForm fields={rest.filter((field) => field.name !== "name")} state={state} />
    </>
  );
}
