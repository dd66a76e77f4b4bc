import { Autocomplete, Button, TextInput } from "@mantine/core";
import { useDebouncedCallback, useMediaQuery } from "@mantine/hooks";
import { useEffect, useState } from "react";
import { useNames } from "../../components/hooks/useNames";
import { useFilter } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { Pick } from "../../components/Pick";
import { CAUSES, isPlain, MESSAGES, PARTS } from "../../lib/runs/search";

const STATES = ["running", "succeeded", "failed", "cancelled"];
const PLACES = { cluster: "Cluster", node: "Host", trigger: "Trigger", schedule: "Schedule" };
const PAUSE_MS = 300;

/** The inputs that search runs. `people` are offered, but any name can be typed. */
export function RunSearch({ people }: { people: string[] }) {
  const { filter, set, change } = useFilter(PARTS);
  const [isOpen, setOpen] = useState(false);
  const isNarrow = useMediaQuery("(max-width: 860px)", false, { getInitialValueInEffect: false });
  const text = useTyped("search");
  const person = useTyped("by");
  // A filter that is in force is always shown.
  const showsRare = (name: string) => isOpen || Boolean(filter[name]);
  const shows = (name: string) => !isNarrow || showsRare(name);
  const picked = (name: string) => ({ value: filter[name], onPick: (value: string | null) => set(name, value) });
  return (
    <search className="bar">
      <TextInput
        size="xs"
        style={{ flex: "1 1 170px", maxWidth: 300 }}
        aria-label="Search runs"
        placeholder="Command, host, reason…"
        leftSection={<Icon name="search" size={14} />}
        value={text.value}
        onChange={(event) => text.onChange(event.currentTarget.value)}
      />
      {shows("action") && <Named kind="action" label="Action" />}
      {shows("job") && <Named kind="job" label="Job" />}
      {shows("by") && (
        <Autocomplete size="xs" w={110} aria-label="Person" placeholder="Person" data={people} {...person} />
      )}
      {shows("state") && <Pick label="State" width={130} data={STATES} {...picked("state")} />}
      {shows("from") && <Day name="from" label="From" />}
      {shows("to") && <Day name="to" label="To" />}
      {showsRare("cause") && filter["cause"] !== MESSAGES && <Pick label="Cause" data={CAUSES} {...picked("cause")} />}
      {(Object.keys(PLACES) as (keyof typeof PLACES)[]).filter(showsRare).map((kind) => (
        <Named key={kind} kind={kind} label={PLACES[kind]} />
      ))}
      {!isOpen && <Button onClick={() => setOpen(true)}>More filters</Button>}
      {!isPlain(filter) && (
        <Button onClick={() => change(Object.fromEntries(PARTS.map((name) => [name, null])))}>Clear</Button>
      )}
    </search>
  );
}

/** The text of an input, which goes into the address after a pause in typing. */
function useTyped(name: string) {
  const { filter, set } = useFilter([name], true);
  const stored = filter[name] ?? "";
  const [value, setValue] = useState(stored);
  useEffect(() => setValue(stored), [stored]);
  const store = useDebouncedCallback((text: string) => set(name, text), PAUSE_MS);
  const onChange = (text: string) => {
    setValue(text);
    store(text);
  };
  return { value, onChange };
}

function Named({ kind, label }: { kind: keyof typeof PLACES | "action" | "job"; label: string }) {
  const { filter, set } = useFilter([kind]);
  const value = filter[kind];
  // Runs outlast the objects that they name.
  const names = new Set([...useNames(kind), ...(value ? [value] : [])]);
  return <Pick label={label} data={[...names]} value={value} onPick={(next) => set(kind, next)} />;
}

function Day({ name, label }: { name: string; label: string }) {
  const { value, onChange } = useTyped(name);
  return (
    <TextInput
      size="xs"
      type="date"
      max="9999-12-31"
      aria-label={`${label} day`}
      leftSection={<span className="small">{label}</span>}
      leftSectionWidth={16 + 7 * label.length}
      value={value.slice(0, 10)}
      onChange={(event) => onChange(event.currentTarget.value)}
    />
  );
}
