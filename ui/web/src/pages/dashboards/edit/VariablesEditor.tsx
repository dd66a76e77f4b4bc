import { Autocomplete, Checkbox, Select, TagsInput, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useRef, useState } from "react";
import { labelNames } from "../../../api/promql";
import { patched } from "../../../lib/dashboards/edit";
import type { Variable } from "../../../lib/dashboards/types";
import { ALL, isTextBox, type VariableState } from "../../../lib/dashboards/variables";
import { listText, plural } from "../../../lib/graphs/value";
import { bind, ListOf } from "./inputs";
import type { Draft } from "./useDraft";

const SOURCES = [
  { value: "label", label: "The values of a label" },
  { value: "query", label: "The results of a query" },
  { value: "list", label: "A fixed list" },
  { value: "text", label: "Any text" },
];

export function VariablesEditor({ draft, states }: { draft: Draft; states: VariableState[] }) {
  const variables = draft.value.variables ?? [];
  const next = ["node", "cluster"].find((name) => variables.every((one) => one.name !== name));
  return (
    <>
      <p className="quiet">
        A variable is a choice above the panels. Queries, titles and other variables use it as <code>$name</code>.
      </p>
      <ListOf
        noun="variable"
        className="card pad"
        blank={next ? { name: next, label: next } : { name: "" }}
        value={variables}
        onChange={(all) =>
          draft.set(patched(draft.value, { variables: all }), all.length === variables.length ? "variables" : undefined)
        }
      >
        {(variable, change, index) => (
          <>
            <Fields variable={variable} options={states[index]?.options ?? []} onChange={change} />
            <Preview variable={variable} state={states[index]} />
          </>
        )}
      </ListOf>
    </>
  );
}

function sourceOf({ query, label, values }: Variable): string | undefined {
  return query ? "query" : label ? "label" : values?.length ? "list" : undefined;
}

function Fields({
  variable,
  options,
  onChange,
}: {
  variable: Variable;
  options: string[];
  onChange: (next: Variable) => void;
}) {
  const labels = useQuery(labelNames({})).data ?? [];
  const field = bind(variable, onChange);
  const [chosen, setChosen] = useState(sourceOf(variable) ?? (variable.name ? "text" : "label"));
  // While its query is empty, a variable with a label looks like one that has no query.
  const source = chosen === "query" && !variable.values?.length ? chosen : (sourceOf(variable) ?? chosen);
  // What was typed for another source comes back with that source.
  const earlier = useRef<Record<string, Variable>>({});
  const switchTo = (next: string | null) => {
    earlier.current[source] = variable;
    const { label, of, query, values, pattern, multi, all, all_value } = earlier.current[next ?? source] ?? {};
    setChosen(next ?? source);
    onChange(patched(variable, { label, of, query, values, pattern, multi, all, all_value }));
  };
  return (
    <>
      <div className="board-fields">
        <TextInput
          label="Name"
          required
          error={/\W/.test(variable.name) && "Only letters, digits and _"}
          value={variable.name}
          onChange={(event) => onChange({ ...variable, name: event.target.value })}
        />
        <TextInput label="Title" placeholder={variable.name} {...field.text("title")} />
        <Select label="Offers" data={SOURCES} value={source} onChange={switchTo} />
        <TagsInput
          label="Default"
          limit={50}
          splitChars={[]}
          data={[...(variable.all ? [ALL] : []), ...options]}
          value={variable.default ?? []}
          onChange={(values) => onChange(patched(variable, { default: variable.multi ? values : values.slice(-1) }))}
        />
      </div>
      {source === "label" && (
        <div className="board-fields">
          <Autocomplete label="Label" required data={labels} limit={50} {...field.value("label", "")} />
          <TextInput
            label="Among the series"
            placeholder='All, or such as up{cluster="$cluster"}'
            {...field.text("of")}
          />
          <TextInput label="Filter" placeholder="A regular expression" {...field.text("pattern")} />
        </div>
      )}
      {source === "query" && (
        <div className="board-fields">
          <TextInput label="PromQL" required placeholder="topk(5, node_load1)" {...field.text("query")} />
          <Autocomplete
            label="Label"
            placeholder="None: the whole line of each result"
            data={labels}
            limit={50}
            {...field.value("label", "")}
          />
          <TextInput label="Filter" placeholder="A regular expression" {...field.text("pattern")} />
        </div>
      )}
      {source === "list" && <TagsInput label="Values" placeholder="Add…" {...field.value("values", [])} />}
      <div className="row wide">
        {source !== "text" && (
          <>
            <Checkbox label="Several values" {...field.flag("multi")} />
            <Checkbox label="Offer All" {...field.flag("all")} />
          </>
        )}
        <Checkbox label="Hidden" {...field.flag("hidden")} />
      </div>
      {variable.all && (
        <TextInput
          label="All means"
          description="With thousands of values, write .* here."
          placeholder="Each of its values"
          maw={320}
          {...field.text("all_value")}
        />
      )}
    </>
  );
}

function Preview({ variable, state }: { variable: Variable; state: VariableState | undefined }) {
  const { name, label, multi, all } = variable;
  if (state?.problem) {
    return <p className="problem">{state.problem}</p>;
  }
  const options = isTextBox(variable) ? undefined : state?.options;
  return (
    <p className="quiet small">
      {name && (
        <>
          Use it as <code>{label ? `{${label}${multi || all ? "=~" : "="}"$${name}"}` : `$${name}`}</code>.{" "}
        </>
      )}
      {options &&
        (options.length > 0
          ? `${plural(options.length, "value")}: ${listText(options, 8)}`
          : "It has no values in this time range.")}
    </p>
  );
}
