import { Button, Checkbox, MultiSelect } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { settings } from "../../api/queries";
import { useMay } from "../../api/rights";
import { listText } from "../../lib/graphs/value";
import { useReceivers } from "../hooks/useNames";
import { Icon } from "../Icon";
import { Badge } from "../parts";
import { NewReceiver } from "./NewReceiver";
import { useUndelivered } from "./useUndelivered";

interface Props {
  /** Without a value the default receivers are notified; with an empty list nobody is. */
  value: string[] | null | undefined;
  onChange: (value: string[] | undefined) => void;
  error?: ReactNode;
}

/** Chooses receivers, or makes a new one without leaving the form. */
export function NotifyInput({ value, onChange, error }: Props) {
  const { notify: usual, routes = {} } = useQuery(settings).data ?? {};
  const receivers = useReceivers();
  const mayAdd = useMay("admin");
  const [isAdding, setAdding] = useState(false);
  const names = value ?? [];
  const undelivered = useUndelivered(value ?? usual ?? []);
  const isNobody = value?.length === 0;
  const empty = isNobody ? "Nobody" : usual?.length ? `By default: ${listText(usual)}` : "Choose…";
  return (
    <div className="stack">
      <MultiSelect
        label="Receivers"
        searchable
        hidePickedOptions
        data={[...new Set([...receivers, ...names])]}
        value={names}
        placeholder={names.length > 0 ? "Add…" : empty}
        nothingFoundMessage={receivers.length === 0 && "There are no receivers yet."}
        error={error}
        onChange={(next) => onChange(next.length > 0 ? next : undefined)}
      />
      {undelivered.length > 0 && (
        <p className="notice">The last message to {listText(undelivered)} was not delivered.</p>
      )}
      {Object.entries(routes)
        .filter(([name]) => (value ?? usual)?.includes(name))
        .map(([name, route]) => (
          <p key={name} className="hint">
            {name} gets only alerts with the labels <code>{route}</code>.
          </p>
        ))}
      <div className="row wide">
        {mayAdd && (
          <Button leftSection={<Icon name="plus" size={14} />} onClick={() => setAdding(true)}>
            New receiver
          </Button>
        )}
        {names.length === 0 && (
          <Checkbox label="Notify nobody" checked={isNobody} onChange={() => onChange(isNobody ? undefined : [])} />
        )}
        {!value && usual?.length === 0 && <Badge state="warning" text="Nobody is notified yet" />}
      </div>
      <NewReceiver
        opened={isAdding}
        onClose={() => setAdding(false)}
        // If it has become the default, the form keeps following the default.
        onCreated={(name) => (value || !usual?.includes(name)) && onChange([...names, name])}
      />
    </div>
  );
}
