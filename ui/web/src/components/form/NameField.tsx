import { Autocomplete, type AutocompleteProps, defaultOptionsFilter, type OptionsFilter } from "@mantine/core";
import type { Kind } from "../../api/kinds";
import { useNames } from "../hooks/useNames";
import { useCreate } from "./useCreate";

/** A list offers at most this many names. Typing finds the others. */
export const OFFERED_MAX = 100;

/** Offers all names if one is chosen already, so that another can be picked. The chosen one is first: Enter takes the first. */
export const unlessChosen: OptionsFilter = (input) => {
  const isChosen = (one: (typeof input.options)[number]) => "value" in one && one.value === input.search;
  const chosen = input.options.filter(isChosen);
  return chosen.length > 0
    ? [...chosen, ...input.options.filter((one) => !isChosen(one))].slice(0, input.limit)
    : (defaultOptionsFilter(input) as typeof input.options);
};

interface Props extends Omit<AutocompleteProps, "value" | "onChange" | "type"> {
  kind: Kind;
  /** Only objects of this type are offered. */
  type?: string | undefined;
  value: string;
  onChange: (name: string) => void;
}

/** An input for the name of an object. One that does not exist yet can be created in place. */
export function NameField({ kind, type, ...input }: Props) {
  const names = useNames(kind, type);
  const name = names.includes(input.value) ? "" : input.value;
  const { button, dialog } = useCreate(
    input.disabled ? null : kind,
    { ...(name && { name }), ...(type && { type }) },
    input.onChange,
  );
  return (
    <>
      <Autocomplete
        {...input}
        {...button}
        filter={unlessChosen}
        limit={OFFERED_MAX}
        selectFirstOptionOnChange
        data={names}
      />
      {dialog}
    </>
  );
}
