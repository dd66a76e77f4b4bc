import { TextInput, type TextInputProps } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import { type Bounds, numberError, readingOf, typedNumber } from "../../lib/typed/number";

interface Props extends Bounds, Omit<TextInputProps, "value" | "onChange" | "min" | "max"> {
  value: number | string | null | undefined;
  /** Gets the number, `undefined` for an empty field, or the typed text while that is wrong. */
  onChange: (value: number | string | undefined) => void;
}

/** An input for a number. It never changes what was typed; it says what is wrong, and keeps its form from being sent. */
export function NumberField({ value, onChange, integer, min, max, percent, unit, error, description, ...rest }: Props) {
  const bounds = { integer, min, max, percent, unit };
  const [typed, setTyped] = useState("");
  const text = typedNumber(typed, bounds) === value ? typed : String(value ?? "");
  const wrong = numberError(text, bounds);
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => input.current?.setCustomValidity(wrong ?? ""), [wrong]);
  // A text such as `80%` becomes a number once the unit is known.
  const known = typeof value === "string" && numberError(value) ? typedNumber(value, bounds) : undefined;
  // biome-ignore lint/correctness/useExhaustiveDependencies: callers make `onChange` anew at each render
  useEffect(() => {
    if (typeof known === "number") {
      onChange(known);
    }
  }, [known]);
  const isBegun = /^[+-]?\.?$/.test(text);
  return (
    <TextInput
      // A phone's keys for numbers may have neither a minus nor a point.
      inputMode={integer && min !== undefined && min >= 0 ? "numeric" : "text"}
      autoComplete="off"
      {...rest}
      ref={input}
      description={readingOf(text, bounds) ?? description}
      error={(!isBegun && wrong) || error}
      value={text}
      onChange={(event) => {
        setTyped(event.currentTarget.value);
        onChange(typedNumber(event.currentTarget.value, bounds));
      }}
    />
  );
}
