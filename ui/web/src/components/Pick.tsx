import { Select } from "@mantine/core";

export type Choices = string[] | { value: string; label: string }[];

/** Chooses one value of a filter, or none. */
export function Pick({
  label,
  data,
  value,
  onPick,
  width = 150,
}: {
  label: string;
  data: Choices;
  value: string | null | undefined;
  onPick: (value: string | null) => void;
  width?: number;
}) {
  return (
    <Select
      size="xs"
      w={width}
      aria-label={label}
      placeholder={label}
      clearable
      searchable
      limit={200}
      data={data}
      value={value ?? null}
      onChange={onPick}
    />
  );
}
