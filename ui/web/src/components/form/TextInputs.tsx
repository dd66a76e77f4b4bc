import { Checkbox, Input, PasswordInput, TagsInput, Textarea, TextInput } from "@mantine/core";
import { useState } from "react";
import { usePrefs } from "../../app/prefs";
import { ACTION_TYPES, FORWARDED, refersTo } from "../../lib/forms/fieldNames";
import { linesIn, linesText } from "../../lib/forms/lines";
import { typedInto } from "../../lib/forms/schema";
import { inputMoment, inputText } from "../../lib/time";
import { useNames, useReceivers } from "../hooks/useNames";
import { PromqlInput } from "../promql/PromqlInput";
import { MONO, type Part, useField } from "./field";
import { NameField, OFFERED_MAX } from "./NameField";
import { SpanField } from "./SpanField";
import { useCreate } from "./useCreate";

const PROMQL = new Set(["query", "expr", "unhealthy", "busy", "verify"]);

/** The input for a text: a line, several lines, a time, a password or the name of an object. */
export function Text(part: Part) {
  const { field, path, state } = part;
  const { value, set, common } = useField(part);
  const isAmount = field.type === "text" && field.isAmount;
  const kind = isAmount ? null : refersTo(field.name);
  const { zone } = usePrefs();
  const text = value === undefined || value === null ? "" : String(value);
  const change = (next: string) => set(typedInto(field, next));
  const disabled = path.length === 1 && state.fixed?.has(field.name) === true;
  if (field.type !== "text") {
    return null;
  }
  if (field.format === "date-time") {
    return (
      <TextInput
        {...common}
        label={`${common.label} (${zone})`}
        type="datetime-local"
        step={1}
        value={text ? inputText(Date.parse(text), zone) : ""}
        onChange={(event) => {
          const at = inputMoment(event.currentTarget.value, zone);
          set(at === null ? undefined : new Date(at).toISOString());
        }}
      />
    );
  }
  if (field.writeOnly && !field.multiline) {
    return (
      <PasswordInput
        {...common}
        autoComplete="new-password"
        value={text}
        onChange={(event) => change(event.currentTarget.value)}
      />
    );
  }
  if (field.format === "duration") {
    return <SpanField {...common} value={text} onChange={change} />;
  }
  if (PROMQL.has(field.name)) {
    const { placeholder: _none, ...frame } = common;
    return (
      <Input.Wrapper {...frame} className="whole" labelElement="div">
        <PromqlInput label={common.label} value={text} onChange={change} />
      </Input.Wrapper>
    );
  }
  if (kind) {
    return (
      <NameField
        {...common}
        kind={kind}
        type={ACTION_TYPES[field.name]}
        value={text}
        onChange={change}
        disabled={disabled}
      />
    );
  }
  if (field.multiline) {
    return (
      <Textarea
        {...common}
        autosize
        minRows={field.name === "description" || field.name === "reason" ? 1 : 4}
        maxRows={22}
        styles={field.name === "description" || field.name === "reason" ? {} : MONO}
        value={text}
        onChange={(event) => change(event.currentTarget.value)}
      />
    );
  }
  return (
    <TextInput {...common} value={text} disabled={disabled} onChange={(event) => change(event.currentTarget.value)} />
  );
}

/** The input for a list of texts, such as the names of clusters. */
export function Texts(part: Part) {
  const { value, set, common } = useField(part);
  const types = part.field.name === "counters" ? FORWARDED : undefined;
  const named = useNames(refersTo(part.field.name), types);
  const receivers = useReceivers();
  // An empty list would keep an escalation that somebody wants to remove.
  const isEscalation = part.path.join(".") === "escalate.to";
  const names = isEscalation ? receivers : named;
  const chosen = [value ?? []].flat().map(String);
  const { button, dialog } = useCreate(
    isEscalation ? "receiver" : refersTo(part.field.name),
    types ? { type: types[0] } : {},
    (name) => set([...new Set([...chosen, name])]),
  );
  return (
    <>
      <TagsInput
        {...common}
        {...button}
        limit={OFFERED_MAX}
        data={part.path.join(".") === "clusters" ? ["*", ...names] : names}
        value={chosen}
        placeholder="Add…"
        onChange={(next) => set(next.length === 0 && (part.field.optional || isEscalation) ? undefined : next)}
      />
      {dialog}
    </>
  );
}

/** The input for receivers. Without a value, those of the settings are told; with an empty list, nobody is. */
export function Notify(part: Part) {
  const { value, set, common } = useField(part);
  const isNobody = Array.isArray(value) && value.length === 0;
  const names = Array.isArray(value) ? value.map(String) : [];
  const { button, dialog } = useCreate("receiver", {}, (name) => set([...new Set([...names, name])]));
  return (
    <div>
      <TagsInput
        {...common}
        {...button}
        data={useReceivers()}
        value={names}
        placeholder={isNobody ? "nobody" : names.length > 0 ? "Add…" : "the default receivers"}
        onChange={(next) => set(next.length === 0 ? undefined : next)}
      />
      {dialog}
      {names.length === 0 && (
        <Checkbox mt={8} label="Notify nobody" checked={isNobody} onChange={() => set(isNobody ? undefined : [])} />
      )}
    </div>
  );
}

/** The input for a list of texts with one on each line, such as the tasks of a Fabric script. */
export function Lines(part: Part) {
  const { value, set, common } = useField(part);
  const [typed, setTyped] = useState("");
  return (
    <Textarea
      {...common}
      description={<>{common.description} One on each line.</>}
      autosize
      minRows={2}
      maxRows={12}
      styles={MONO}
      value={linesText(Array.isArray(value) ? value.map(String) : [], typed)}
      onChange={(event) => {
        const lines = linesIn(event.currentTarget.value);
        setTyped(event.currentTarget.value);
        set(lines.length === 0 ? undefined : lines);
      }}
    />
  );
}
