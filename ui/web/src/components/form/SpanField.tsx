import { TextInput, type TextInputProps } from "@mantine/core";
import { useState } from "react";
import { typedSpan } from "../../lib/typed/span";

interface Props extends Omit<TextInputProps, "value" | "onChange"> {
  value: string | null | undefined;
  /** Gets the duration as the API takes it, or the typed text if that is no duration. */
  onChange: (value: string) => void;
}

/** An input for a duration, such as `5m`, `5 min` or `5 minutes`. It shows what was typed. */
export function SpanField({ value, onChange, ...rest }: Props) {
  const [typed, setTyped] = useState("");
  return (
    <TextInput
      autoComplete="off"
      {...rest}
      value={typedSpan(typed) === value ? typed : (value ?? "")}
      onChange={(event) => {
        setTyped(event.currentTarget.value);
        onChange(typedSpan(event.currentTarget.value));
      }}
    />
  );
}
