import { ActionIcon, Button, Select, TextInput } from "@mantine/core";
import { useState } from "react";
import { errorsBelow } from "../../lib/forms/pointer";
import { useNames } from "../hooks/useNames";
import { Icon } from "../Icon";
import { FieldError, Words } from "../parts";
import { type Part, useField } from "./field";

/** A group at the provider, and the group here. */
type Row = [string, string];

function mapOf(rows: Row[]): Record<string, string> | undefined {
  const filled = rows.filter(([theirs, ours]) => theirs || ours);
  return filled.length > 0 ? Object.fromEntries(filled) : undefined;
}

/** The groups of an identity provider with a group here for each. Their names may contain `=`, so they are no typed pairs. */
export function GroupMap(part: Part) {
  const { value, set, common } = useField(part);
  const groups = useNames("group");
  // The value cannot hold an empty row, nor two rows with the same name while one of them is typed.
  const [typed, setTyped] = useState<Row[]>([["", ""]]);
  const isTyped = JSON.stringify(mapOf(typed)) === JSON.stringify(value);
  const rows = isTyped ? typed : Object.entries((value ?? {}) as Record<string, string>);
  const change = (next: Row[]) => {
    setTyped(next);
    set(mapOf(next));
  };
  return (
    <fieldset className="field-group" data-pointer={common["data-pointer"]}>
      <legend>{common.label}</legend>
      <p className="hint">{common.description}</p>
      {rows.map(([theirs, ours], at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: their names change while they are typed
        <div key={at} className="row nowrap" style={{ alignItems: "flex-start" }}>
          <TextInput
            flex={1}
            aria-label={`Group at the provider ${at + 1}`}
            placeholder="Group at the provider"
            error={theirs && rows.slice(at + 1).some(([later]) => later === theirs) && "A later row replaces this one."}
            value={theirs}
            onChange={(event) => change(rows.with(at, [event.currentTarget.value, ours]))}
          />
          <span className="quiet" style={{ marginTop: 8 }}>
            becomes
          </span>
          <Select
            flex={1}
            aria-label={`Group here ${at + 1}`}
            placeholder="Group here"
            searchable
            nothingFoundMessage="Create the group first."
            data={groups}
            value={ours || null}
            onChange={(next) => change(rows.with(at, [theirs, next ?? ""]))}
          />
          <ActionIcon mt={3} aria-label={`Remove group ${at + 1}`} onClick={() => change(rows.toSpliced(at, 1))}>
            <Icon name="trash" size={14} />
          </ActionIcon>
        </div>
      ))}
      <FieldError error={common.error} />
      {errorsBelow(part.state.errors, part.path).map(({ name, text }) => (
        <p key={name + text} className="field-error">
          {name}: <Words text={text} />
        </p>
      ))}
      <div>
        <Button
          size="compact-xs"
          leftSection={<Icon name="plus" size={12} />}
          onClick={() => change([...rows, ["", ""]])}
        >
          Add
        </Button>
      </div>
    </fieldset>
  );
}
