import { Select, type SelectProps } from "@mantine/core";

interface Props extends Pick<SelectProps, "label" | "aria-label" | "w"> {
  /** The text for each value. */
  texts: Record<string, string>;
  value: string;
  onChange: (value: string) => void;
}

export function Choice({ texts, onChange, ...more }: Props) {
  const data = Object.entries(texts).map(([value, label]) => ({ value, label }));
  const className = more.label ? "builder-choice" : undefined;
  return <Select size="xs" className={className} data={data} onChange={(next) => onChange(next ?? "")} {...more} />;
}
