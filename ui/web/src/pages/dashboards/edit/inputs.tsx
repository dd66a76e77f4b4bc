import { ActionIcon, Button, Select, type SelectProps } from "@mantine/core";
import { type ChangeEvent, type ReactNode, useState } from "react";
import { Icon, type IconName } from "../../../components/Icon";
import { patched, shifted } from "../../../lib/dashboards/edit";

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

/** Chooses the variable for whose values a row or a panel is repeated. */
export function RepeatSelect({ names, ...props }: SelectProps & { names: string[] }) {
  // A variable that was renamed stays in the list, so that the mistake can be seen.
  const all = [...new Set([...names, props.value ?? ""])].filter(Boolean);
  const data = [{ value: "", label: "Not repeated" }, ...all.map((value) => ({ value, label: `For each $${value}` }))];
  return all.length > 0 && <Select {...props} data={data} />;
}

interface ListProps<T> {
  /** What an item is called, such as "query". */
  noun: string;
  value: T[];
  onChange: (items: T[]) => void;
  blank: NoInfer<T>;
  className?: string;
  /** Whether items can be moved up. */
  isOrdered?: boolean;
  children: (item: T, change: (next: T) => void, index: number) => ReactNode;
}

/** Inputs for each item of a list, with buttons that add and remove items. */
export function ListOf<T>({ noun, value: items, onChange, blank, className = "", isOrdered, children }: ListProps<T>) {
  // Items have no names. After a removal or a move all inputs begin anew, so that none keeps the state of its neighbour.
  const [generation, setGeneration] = useState(0);
  const rearrange = (next: T[]) => {
    onChange(next);
    setGeneration(generation + 1);
  };
  return (
    <div className="stack">
      {[...items.entries()].map(([index, item]) => (
        <div
          key={`${generation} ${index}`}
          className={`board-item ${className}`}
          role="group"
          aria-label={`${noun} ${index + 1}`}
        >
          <div className="stack">{children(item, (next) => onChange(items.with(index, next)), index)}</div>
          <div className="board-item-tools">
            <Tool icon="trash" label={`Remove this ${noun}`} onClick={() => rearrange(items.toSpliced(index, 1))} />
            {isOrdered && index > 0 && (
              <Tool icon="up" label={`Move this ${noun} up`} onClick={() => rearrange(shifted(items, index, -1))} />
            )}
          </div>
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

export function choices(labels: Record<string, string>) {
  return Object.entries(labels).map(([value, label]) => ({ value, label }));
}

export function counted(title: string, items: object = []): string {
  const count = Object.keys(items).length;
  return count > 0 ? `${title} (${count})` : title;
}
