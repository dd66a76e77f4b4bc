import { TextInput } from "@mantine/core";

/** The text that narrows a list. `hint` says what it looks at. */
export function Filter({ hint, typed, onType }: { hint: string; typed: string; onType: (text: string) => void }) {
  return (
    <TextInput
      size="xs"
      w={280}
      maw="100%"
      aria-label="Filter"
      placeholder={hint}
      value={typed}
      onChange={(event) => onType(event.currentTarget.value)}
    />
  );
}
