import { PasswordInput, Select, TextInput } from "@mantine/core";
import type { Schemas } from "../../api/client";
import { errorWords } from "../parts";

interface Props {
  parameter: Schemas["Parameter"];
  /** Empty if none is given. */
  value: string;
  error: string | undefined;
  onChange: (text: string) => void;
}

/** The input for a parameter of an action. */
export function ParameterInput({ parameter, value, error, onChange }: Props) {
  const { name, description, choices = [], required = false, secret } = parameter;
  const fallback = parameter.default ?? "";
  const enter = (text: string | null) => onChange(text ?? "");
  const common = {
    label: name,
    description,
    required: required && fallback === "",
    placeholder: fallback,
    // The inputs of a row are aligned, with or without a description or an error.
    styles: { wrapper: { margin: "5px 0" } },
    error: errorWords(error),
  };
  if (secret) {
    return (
      <PasswordInput
        {...common}
        autoComplete="new-password"
        value={value}
        onChange={(event) => enter(event.currentTarget.value)}
      />
    );
  }
  if (choices.length > 0) {
    return (
      <Select
        {...common}
        data={[...new Set(choices)]}
        clearable={!required && fallback === ""}
        value={value || fallback || null}
        onChange={enter}
      />
    );
  }
  return <TextInput {...common} value={value} onChange={(event) => enter(event.currentTarget.value)} />;
}
