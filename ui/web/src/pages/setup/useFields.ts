import { type ChangeEvent, useState } from "react";

/** The values of a form. `text` gives the properties of the input for a name, an address or a password. */
export function useFields<Form extends object>(start: Form, onChange?: () => void) {
  const [form, setForm] = useState(start);
  const change = (changes: Partial<Form>) => {
    onChange?.();
    setForm((old) => ({ ...old, ...changes }));
  };
  const text = (field: keyof Form) => ({
    value: String(form[field]),
    onChange: (event: ChangeEvent<{ value: string }>) =>
      change({ [field]: event.currentTarget.value } as Partial<Form>),
    autoComplete: "off",
    autoCapitalize: "none",
    spellCheck: false,
  });
  return { form, change, text };
}
