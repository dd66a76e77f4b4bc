import { ActionIcon, Button, Checkbox, TextInput } from "@mantine/core";
import { useState } from "react";
import { isInUse, MONO } from "../../components/form/field";
import { Icon } from "../../components/Icon";
import { FieldError } from "../../components/parts";
import { valueAt } from "../../lib/forms/pointer";
import { ownParameters } from "../../lib/jobs/form";
import { errorAt, Inputs, type Parts, setAt } from "../schedules/form/inputs";

const IN_ROW = ["name", "default", "required", "secret"];

/** The parameters of a job, each in a line. `fields` are those of one parameter. */
export function ParameterRows({ fields, state }: Omit<Parts, "path">) {
  const all = ownParameters(state.value);
  const remove = (at: number) => setAt(state, ["parameters"], all.length > 1 ? all.toSpliced(at, 1) : undefined);
  return (
    <div className="card pad stack">
      {all.map((_, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: their names change while they are typed
        <ParameterRow key={at} fields={fields} path={["parameters", at]} state={state} onRemove={() => remove(at)} />
      ))}
      <div className="row">
        <Button
          size="compact-xs"
          h={24}
          leftSection={<Icon name="plus" size={12} />}
          onClick={() => setAt(state, ["parameters"], [...all, { name: "" }])}
        >
          Add a parameter
        </Button>
        <span className="quiet small">You enter the values at each start. Scripts get them as variables.</span>
        <FieldError error={errorAt(state, ["parameters"])} />
      </div>
    </div>
  );
}

function ParameterRow({ fields, path, state, onRemove }: Parts & { onRemove: () => void }) {
  const [isOpen, setOpen] = useState(false);
  const others = fields.filter(({ name }) => !IN_ROW.includes(name));
  const isNeeded = others.some((field) => isInUse({ field, path: [...path, field.name], state }));
  if (isNeeded && !isOpen) {
    setOpen(true);
  }
  const own = (name: string) => valueAt(state.value, [...path, name]);
  const text = (name: string) => ({
    w: 170,
    value: String(own(name) ?? ""),
    error: errorAt(state, [...path, name]),
    onChange: (event: { currentTarget: HTMLInputElement }) =>
      setAt(state, [...path, name], event.currentTarget.value || undefined),
  });
  const flag = (name: string) => ({
    checked: Boolean(own(name)),
    error: errorAt(state, [...path, name]),
    onChange: () => setAt(state, [...path, name], own(name) ? undefined : true),
  });
  return (
    <div className="stack" role="group" aria-label={`Parameter ${own("name") ?? ""}`}>
      <div className="row wide">
        <TextInput aria-label="Variable" placeholder="variable" styles={MONO} {...text("name")} />
        <TextInput aria-label="Default" placeholder="no default" {...text("default")} />
        <Checkbox label="Required" {...flag("required")} />
        <Checkbox label="Secret" {...flag("secret")} />
        {!isOpen && (
          <button type="button" className="linkish small" onClick={() => setOpen(true)}>
            Description, choices
          </button>
        )}
        <ActionIcon className="push" aria-label="Remove this parameter" onClick={onRemove}>
          <Icon name="trash" size={14} />
        </ActionIcon>
      </div>
      {isOpen && <Inputs fields={others} path={path} state={state} />}
    </div>
  );
}
