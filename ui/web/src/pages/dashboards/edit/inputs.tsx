import { ActionIcon, Button } from "@mantine/core";
import { type ChangeEvent, type ReactNode, useState } from "react";
import { Icon, type IconName } from "../../../components/Icon";
import { patched } from "../../../lib/dashboards/edit";

/** Gives the props that tie an input to a field of an object. */
export function bind<T extends object>(object: T, onChange: (next: T) => void) {
  const set = (key: keyof T, value: unknown) => onChange(patched(object, { [key]: value } as Partial<T>));
  return {
    text: (key: keyof T) => ({
      value: String(object[key] ?? ""),
      onChange: (event: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) => set(key, event.target.value),
    }),
    flag: (key: keyof T) => ({
      checked: object[key] === true,
      onChange: (event: ChangeEvent<HTMLInputElement>) => set(key, event.target.checked),
    }),
    /** For inputs that report a value, not an event. */
    value: <K extends keyof T, E>(key: K, empty: E) => ({
      value: object[key] ?? empty,
      onChange: (value: unknown) => set(key, value),
    }),
  };
}

export function Tool({
  icon,
  label,
  ...rest
}: {
  icon: IconName;
  label: string;
  disabled?: boolean;
  onClick: () => void;
}) {
  return (
    <ActionIcon aria-label={label} title={label} {...rest}>
      <Icon name={icon} />
    </ActionIcon>
  );
}

interface ListProps<T> {
  /** What an item is called, such as "query". */
  noun: string;
  value: T[];
  onChange: (items: T[]) => void;
  blank: NoInfer<T>;
  className?: string;
  children: (item: T, change: (next: T) => void, index: number) => ReactNode;
}

/** Inputs for each item of a list, with buttons that add and remove items. */
export function ListOf<T>({ noun, value: items, onChange, blank, className = "", children }: ListProps<T>) {
  // Items have no names. After a removal all inputs begin anew, so that none keeps the state of its neighbour.
  const [removals, setRemovals] = useState(0);
  const remove = (index: number) => {
    onChange(items.toSpliced(index, 1));
    setRemovals(removals + 1);
  };
  return (
    <div className="stack">
      {[...items.entries()].map(([index, item]) => (
        <div
          key={`${removals} ${index}`}
          className={`board-item ${className}`}
          role="group"
          aria-label={`${noun} ${index + 1}`}
        >
          <div className="stack">{children(item, (next) => onChange(items.with(index, next)), index)}</div>
          <Tool icon="trash" label={`Remove this ${noun}`} onClick={() => remove(index)} />
        </div>
      ))}
      <p>
        <Button leftSection={<Icon name="plus" size={14} />} onClick={() => onChange([...items, blank])}>
          Add a {noun}
        </Button>
      </p>
    </div>
  );
}
