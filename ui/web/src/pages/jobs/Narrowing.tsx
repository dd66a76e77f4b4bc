import { TextInput } from "@mantine/core";
import { Fold } from "../../components/form/Fold";
import { errorWords } from "../../components/parts";
import type { Start } from "../../lib/jobs/start";

interface Props {
  start: Start;
  set: (change: Partial<Start>) => void;
  /** What the API refuses, by JSON pointer. */
  errors: Map<string, string>;
}

/** Limits a start to some hosts of the job. */
export function Narrowing({ start, set, errors }: Props) {
  const input = (key: "only" | "labels" | "without", pointer: string) => {
    const error = start[key] && errors.get(pointer);
    return {
      value: start[key],
      error: errorWords(error),
      onChange: (event: { currentTarget: HTMLInputElement }) => set({ [key]: event.currentTarget.value }),
    };
  };
  return (
    <Fold title="Only some hosts" isNeeded={Boolean(start.only || start.labels || start.without)}>
      <div className="two">
        <TextInput label="With names" placeholder="such as web0*, web12" {...input("only", "/nodes")} />
        <TextInput label="With labels" placeholder="such as zone=a" {...input("labels", "/labels")} />
        <TextInput label="But not" placeholder="such as web03" {...input("without", "/nodes")} />
      </div>
    </Fold>
  );
}
