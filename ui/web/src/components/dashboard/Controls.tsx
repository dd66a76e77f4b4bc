import { MultiSelect, Select, TextInput } from "@mantine/core";
import { useId, useState } from "react";
import { optionText } from "../../lib/dashboards/interpolate";
import { ALL, isTextBox, type VariableState, withoutOverlap } from "../../lib/dashboards/variables";
import { countText } from "../../lib/graphs/value";
import { RangeBar } from "../graph/RangeBar";
import type { BoardWithChoice } from "./useBoard";

/** A list shows so many options. The search finds the others. */
const SHOWN_MAX = 100;

/** The variables and the time range above the panels. */
export function Controls({ board: { view, variables, choose } }: { board: BoardWithChoice }) {
  return (
    <div className="board-controls">
      {variables.states.map(
        (state, index) =>
          !state.variable.hidden && (
            // biome-ignore lint/suspicious/noArrayIndexKey: two may have the same name while they are edited
            <Choice key={index} state={state} onChoose={(values) => choose(state.variable.name, values)} />
          ),
      )}
      <RangeBar range={view.range} refresh={view.refresh} change={view.change} />
    </div>
  );
}

interface Props {
  state: VariableState;
  onChoose: (values: string[]) => void;
}

function Choice(props: Props) {
  const id = useId();
  const { variable } = props.state;
  return (
    <div className="board-variable">
      <label htmlFor={id} className="quiet small cut">
        {variable.title || variable.name}
      </label>
      {isTextBox(variable) ? <TextBox id={id} {...props} /> : <List id={id} {...props} />}
    </div>
  );
}

function TextBox({ id, state, onChoose }: Props & { id: string }) {
  const value = state.chosen[0] ?? "";
  const [typed, setTyped] = useState<string | null>(null);
  const apply = () => {
    if (typed !== null && typed !== value) {
      onChoose([typed]);
    }
    setTyped(null);
  };
  return (
    <TextInput
      id={id}
      size="xs"
      value={typed ?? value}
      onChange={(event) => setTyped(event.target.value)}
      onBlur={apply}
      onKeyDown={(event) => event.key === "Enter" && apply()}
    />
  );
}

function itemOf(value: string) {
  return { value, label: value === ALL ? "All" : optionText(value) };
}

function List({ id, state: { variable, options, chosen, problem }, onChoose }: Props & { id: string }) {
  const all = [...new Set([...(variable.all ? [ALL] : []), ...(options ?? []), ...chosen])].map(itemOf);
  const isGone = options && chosen.some((one) => one !== ALL && !options.includes(one));
  const shared = {
    id,
    size: "xs",
    searchable: true,
    data: all,
    filter: ({ search }: { search: string }) => {
      const found = all.filter(({ label }) => label.toLowerCase().includes(search.trim().toLowerCase()));
      const more = {
        value: "$__more",
        label: `Type to find ${countText(found.length - SHOWN_MAX)} more`,
        disabled: true,
      };
      return found.length > SHOWN_MAX ? [...found.slice(0, SHOWN_MAX), more] : found;
    },
    nothingFoundMessage: "No such value",
    placeholder: chosen.length > 0 || problem ? undefined : options ? "No values" : "Loading…",
    error: problem ?? (isGone && (variable.values?.length ? "Not one of its values" : "Not found in this time range")),
    comboboxProps: { width: "max-content", position: "bottom-start" },
    classNames: { dropdown: "board-options" },
  } as const;
  return variable.multi ? (
    <MultiSelect {...shared} value={chosen} onChange={(next) => onChoose(withoutOverlap(next))} />
  ) : (
    <Select
      {...shared}
      value={chosen[0] ?? null}
      onFocus={(event) => event.target.select()}
      onChange={(next) => next !== null && onChoose([next])}
    />
  );
}
