import { ActionIcon, Button, PasswordInput, Select, Switch, Textarea, TextInput } from "@mantine/core";
import { type ChangeEvent, useState } from "react";
import { labelOf, optionText } from "../../lib/forms/fieldNames";
import { errorsBelow, type Path, toPointer, valueAt, withValue } from "../../lib/forms/pointer";
import { blank, type Field, isKept, isOffered, TYPED } from "../../lib/forms/schema";
import { emptyIn, formOf, formsFor, isFlat, narrowed } from "../../lib/forms/variants";
import { LazyEditor } from "../editor/LazyEditor";
import { Icon } from "../Icon";
import { errorWords, FieldError, Words } from "../parts";
import { RuleValue } from "../scaling/RuleValue";
import { FabricTaskLines } from "./FabricTaskLines";
import { Fold } from "./Fold";
import { type FormState, GroupHint, isInUse, MONO, type Part, useAside, useField, useRetype } from "./field";
import { GroupMap } from "./GroupMap";
import { Masked } from "./Masked";
import { NumberField } from "./NumberField";
import { Lines, Notify, Text, Texts } from "./TextInputs";
import { useNewPair } from "./useNewPair";
import { Variables } from "./Variables";

/** The input for a field, with inputs for all that it contains. */
export function FieldInput(part: Part) {
  const { field } = part;
  const { value, set, common } = useField(part);
  switch (field.type) {
    case "text":
      return <Text {...part} />;
    case "texts":
      return field.name === "notify" ? <Notify {...part} /> : <Texts {...part} />;
    case "lines":
      return field.name === "tasks" ? <FabricTaskLines {...part} /> : <Lines {...part} />;
    case "variants":
      return <Variants {...part} />;
    case "list":
      return <List {...part} />;
    case "map":
      return field.name === "groups" ? <GroupMap {...part} /> : <Pairs {...part} />;
    case "flag":
      return field.optionLabels ? (
        <Select
          {...common}
          data={["default", "true", "false"].map((option) => ({ value: option, label: optionText(field, option) }))}
          value={String(value ?? "default")}
          onChange={(next) => set(next === "default" ? undefined : next === "true")}
        />
      ) : (
        <Switch
          label={common.label}
          description={common.description}
          error={common.error}
          checked={value === undefined ? field.default === true : Boolean(value)}
          onChange={(event) => set(event.currentTarget.checked)}
        />
      );
    case "number":
      return field.percent ? (
        <RuleValue {...part} />
      ) : (
        <NumberField
          {...common}
          min={field.min}
          max={field.max}
          integer={field.integer}
          value={value as number | string | undefined}
          onChange={set}
        />
      );
    case "choice":
      return (
        <Select
          {...common}
          description={
            field.about?.[String(value)] ? <Words text={field.about[String(value)] ?? ""} /> : common.description
          }
          clearable={field.optional}
          data={field.options.map((option) => ({ value: option, label: optionText(field, option) }))}
          value={typeof value === "string" ? value : null}
          onChange={(next) => set(next ?? undefined)}
        />
      );
    case "object":
      return <Group {...part} field={field} />;
    default:
      return field.name === TYPED ? <Variables {...part} /> : null;
  }
}

/** The inputs for an object. An optional one is folded, and none of its fields is required while all are empty. */
function Group(part: Part & { field: Extract<Field, { type: "object" }> }) {
  const { field, path, state } = part;
  const { value, common } = useField(part);
  const fields = field.optional && !value ? field.fields.map((one) => ({ ...one, required: false })) : field.fields;
  const group = (
    <fieldset className="field-group">
      <legend className={field.optional ? "sr" : undefined}>{common.label}</legend>
      <GroupHint field={field} />
      <div className="two">
        <Fields fields={fields} path={path} state={removedIfEmpty(field, path, state)} />
      </div>
    </fieldset>
  );
  return field.optional ? (
    <Fold title={common.label} isNeeded={isInUse(part)}>
      {group}
    </Fold>
  ) : (
    group
  );
}

/** An optional object with required fields is not valid if it is empty, so it is removed with its last value. */
function removedIfEmpty(field: Extract<Field, { type: "object" }>, path: Path, state: FormState): FormState {
  const onChange = (form: Record<string, unknown>) => {
    const isEmpty = Object.keys(valueAt(form, path) ?? {}).length === 0;
    state.onChange(isEmpty ? (withValue(form, path, undefined) as Record<string, unknown>) : form);
  };
  // `follow` needs one of several fields, which a schema does not say.
  const needsField = field.name === "follow" || field.fields.some(({ required }) => required);
  return field.optional && needsField ? { ...state, onChange } : state;
}

/** The inputs for an object within a form. Which fields it has may depend on its type. */
function Fields({ fields, path, state }: { fields: Field[]; path: Path; state: FormState }) {
  const objectIn = (form: unknown) => (valueAt(form, path) ?? {}) as Record<string, unknown>;
  const object = objectIn(state.value);
  const retype = useRetype(fields, path, state);
  const change = (form: Record<string, unknown>) => {
    const next = objectIn(form);
    const isSameType = next["type"] === object["type"];
    const changed = isSameType ? next : blank(fields, retype(next));
    state.onChange(withValue(form, path, changed) as Record<string, unknown>);
  };
  return fields
    .filter((one) => isOffered(one, object))
    .filter((field) => field.isFor?.(object) !== false || isInUse({ field, path: [...path, field.name], state }))
    .map((one) => (
      <FieldInput key={one.name} field={one} path={[...path, one.name]} state={{ ...state, onChange: change }} />
    ));
}

/** The inputs for an item of a list. Rare ones appear on request, or if they have a value or an error. */
function ItemFields({ fields, path, state }: { fields: Field[]; path: Path; state: FormState }) {
  const [opened, setOpened] = useState<Field["name"][]>([]);
  const isGiven = ({ name }: Field) =>
    valueAt(state.value, [...path, name]) !== undefined ||
    state.errors.has(toPointer([...path, name])) ||
    errorsBelow(state.errors, [...path, name]).length > 0;
  const closed = fields.filter((one) => one.isRare && !opened.includes(one.name));
  // An input stays while its value is deleted and typed again.
  if (closed.some(isGiven)) {
    setOpened([...opened, ...closed.filter(isGiven).map(({ name }) => name)]);
  }
  return (
    <>
      <Fields fields={fields.filter((one) => !closed.includes(one))} path={path} state={state} />
      {closed.length > 0 && (
        <p className="whole small">
          <button type="button" className="linkish" onClick={() => setOpened(fields.map(({ name }) => name))}>
            More options
          </button>
        </p>
      )}
    </>
  );
}

/** A choice of forms, and the input for the one that is chosen. */
function Variants(part: Part) {
  const { field, path, state } = part;
  const { value, set, common } = useField(part);
  // A stored credential can be chosen again after another form was.
  const [wasKept] = useState(isKept(value));
  const aside = useAside(state);
  if (field.type !== "variants") {
    return null;
  }
  const isTextFirst = field.required && narrowed(field, "", state.value).free;
  const form = formOf(field, value) || (isTextFirst ? "text" : "");
  const choose = (next: string | null) => {
    aside.set(`${toPointer(path)}#${form}`, value);
    set(aside.get(`${toPointer(path)}#${next}`) ?? emptyIn(field, next));
  };
  const shape = field.shapes.find(({ name }) => form === `of:${name}`);
  return (
    <div className="stack">
      <Select
        {...common}
        error={form === "text" || (shape && !isFlat(shape)) ? undefined : common.error}
        data={formsFor(narrowed(field, form, state.value), form, wasKept)}
        value={form === "" && !field.optional ? null : form}
        onChange={choose}
      />
      {form === "text" && <FreeText {...part} />}
      {shape && isFlat(shape) && (
        <div className="stack">
          <Fields fields={shape.fields} path={path} state={state} />
        </div>
      )}
      {shape && !isFlat(shape) && <FieldInput field={shape} path={[...path, shape.name]} state={state} />}
    </div>
  );
}

/** The fields with code in a language of its own, and the name of a file with such code. */
const CODE: Record<string, string> = { fabfile: "fabfile.py", playbook: "playbook.yml", manifest: "manifest.pp" };

const SCRIPTS = new Set(["script", "create", "list", "delete"]);

/** The text of a field with several forms. Secrets are covered; only keys have several lines. */
function FreeText(part: Part) {
  const { field } = part;
  const { value, set, common } = useField(part);
  const input = {
    "aria-label": common.label,
    error: common.error,
    value: typeof value === "string" ? value : "",
    onChange: (event: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) => set(event.currentTarget.value),
  };
  if (field.type === "variants" && field.secret) {
    return field.name === "key" ? <Masked {...input} /> : <PasswordInput {...input} autoComplete="new-password" />;
  }
  const file = CODE[field.name];
  if (file) {
    return (
      <div>
        <LazyEditor label={common.label} name={file} value={input.value} onChange={set} />
        <FieldError error={common.error} />
      </div>
    );
  }
  return <Textarea {...input} autosize minRows={SCRIPTS.has(field.name) ? 5 : 1} maxRows={24} styles={MONO} />;
}

/** Items with more fields than this take several rows, so there is a line between them. */
const ROW = 3;

/** Items one below the other, each with its own inputs. */
function List(part: Part) {
  const { field, path, state } = part;
  const { value, set, common } = useField(part);
  if (field.type !== "list") {
    return null;
  }
  const items = Array.isArray(value) ? value : [];
  const item = field.item;
  const remove = (index: number) => {
    // The later items move up, and must not get what was set aside for their new places.
    for (const key of state.aside?.keys() ?? []) {
      if (key.startsWith(`${toPointer(path)}/`)) {
        state.aside?.delete(key);
      }
    }
    set(items.length === 1 && field.optional ? undefined : items.filter((_one, at) => at !== index));
  };
  return (
    <fieldset className="field-group" data-pointer={toPointer(path)}>
      <legend>{labelOf(field)}</legend>
      <GroupHint field={field} />
      {items.map((_, index) => (
        <div
          // biome-ignore lint/suspicious/noArrayIndexKey: they have no other name
          key={index}
          className={item.type === "object" && item.fields.length > ROW ? "row apart" : "row"}
          style={{ alignItems: "flex-start", flexWrap: "nowrap" }}
        >
          <div className="two" style={{ flex: 1 }}>
            {item.type === "object" ? (
              <ItemFields fields={item.fields} path={[...path, index]} state={state} />
            ) : (
              <FieldInput field={item} path={[...path, index]} state={state} label={`${index + 1}.`} />
            )}
          </div>
          <RemoveButton what={`${labelOf(field)} ${index + 1}`} onClick={() => remove(index)} />
        </div>
      ))}
      <FieldError error={common.error} />
      <div>
        <Button
          size="compact-xs"
          leftSection={<Icon name="plus" size={12} />}
          onClick={() =>
            set([...items, item.type === "object" ? blank(item.fields) : item.type === "choice" ? item.options[0] : ""])
          }
        >
          Add
        </Button>
      </div>
    </fieldset>
  );
}

/** Names with a value each, such as labels, and an input for a new one. */
function Pairs(part: Part) {
  const { field, path, state } = part;
  const { value, set, common } = useField(part);
  const pairs = value !== null && typeof value === "object" ? (value as Record<string, unknown>) : {};
  const put = (next: Record<string, unknown>) => set(Object.keys(next).length === 0 ? undefined : next);
  const added = useNewPair(part, pairs, put);
  if (field.type !== "map") {
    return null;
  }
  return (
    <fieldset className="field-group" data-pointer={toPointer(path)}>
      <legend>{labelOf(field)}</legend>
      <GroupHint field={field} />
      {Object.keys(pairs)
        .filter((name) => name !== added.own)
        .map((name) => (
          <div key={name} className="row" style={{ alignItems: "flex-end", flexWrap: "nowrap" }}>
            <div style={{ flex: 1 }}>
              <FieldInput
                field={{
                  ...field.item,
                  description: "",
                  required: false,
                  // Some maps take a text or a list of texts.
                  ...(Array.isArray(pairs[name]) && { type: "lines" }),
                }}
                path={[...path, name]}
                state={state}
                label={name}
              />
            </div>
            <RemoveButton
              what={name}
              onClick={() => put(Object.fromEntries(Object.entries(pairs).filter(([other]) => other !== name)))}
            />
          </div>
        ))}
      <FieldError error={common.error} />
      {errorsBelow(state.errors, path)
        .filter(({ name }) => !(name in pairs) || name === added.own)
        .map(({ name, text }) => (
          <p key={name + text} className="field-error">
            {name}: <Words text={text} />
          </p>
        ))}
      <div className="row nowrap" style={{ alignItems: "flex-start" }}>
        <TextInput
          size="xs"
          placeholder="key=value"
          aria-label={`New key of ${field.name}`}
          error={errorWords(added.error)}
          value={added.text}
          onChange={(event) => added.type(event.currentTarget.value)}
          onKeyDown={(event) => {
            if (event.key === "Enter") {
              event.preventDefault();
              added.add();
            }
          }}
        />
        <Button onClick={added.add} disabled={added.own === null}>
          Add
        </Button>
      </div>
    </fieldset>
  );
}

function RemoveButton({ what, onClick }: { what: string; onClick: () => void }) {
  return (
    <ActionIcon aria-label={`Remove ${what}`} onClick={onClick}>
      <Icon name="trash" size={14} />
    </ActionIcon>
  );
}
