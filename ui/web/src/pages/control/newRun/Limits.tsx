import { TextInput } from "@mantine/core";
import { useState } from "react";
import { MONO } from "../../../components/form/field";
import { NumberField } from "../../../components/form/NumberField";
import { SpanField } from "../../../components/form/SpanField";
import { isPaced, isSpread } from "../../../lib/runs/newRun";
import type { Part } from "./part";

const LIMITS = ["timeout", "parallelism", "batch", "failures", "canary", "pause", "order", "health"] as const;

/** How long a command may take, and how it goes from host to host. Closed until somebody asks for it, or it has a value. */
export function Limits({ wanted, set, wrong }: Part) {
  const [isOpen, setOpen] = useState(() => LIMITS.some((key) => wanted[key] !== ""));
  if (wanted.kind !== "command") {
    return null;
  }
  if (!isOpen) {
    return (
      <p>
        <button type="button" className="linkish" onClick={() => setOpen(true)}>
          Timeout, canaries, groups, how many may fail
        </button>
      </p>
    );
  }
  const text = (key: "timeout" | "failures" | "pause" | "order" | "health", field: string = key) => ({
    size: "xs",
    value: wanted[key],
    error: wrong(field),
    onChange: (event: { currentTarget: HTMLInputElement }) => set({ [key]: event.currentTarget.value }),
  });
  const count = (key: "parallelism" | "batch" | "canary") => ({
    size: "xs",
    min: 0,
    integer: true,
    value: wanted[key],
    error: wrong(key),
    onChange: (value: number | string = "") => set({ [key]: value }),
  });
  return (
    <div className="two">
      <SpanField label="Timeout" placeholder="60s" {...text("timeout")} onChange={(timeout) => set({ timeout })} />
      {isSpread(wanted) && (
        <>
          <NumberField label="At most this many at once" {...count("parallelism")} />
          <TextInput
            label="Stop if more than this share fails"
            placeholder={isPaced(wanted) ? "0%: stop at the first failure" : "100%"}
            {...text("failures", "max_failures")}
          />
          <NumberField label="Canaries that go first" {...count("canary")} />
          <NumberField label="In groups of" {...count("batch")} />
          <SpanField
            label="Pause between groups"
            placeholder="such as 1m"
            {...text("pause", "batch_pause")}
            onChange={(pause) => set({ pause })}
          />
          <TextInput label="Order of hosts" placeholder="name, or a label" {...text("order")} />
        </>
      )}
      <TextInput
        label="Health check afterwards"
        placeholder="curl -fs localhost/up"
        styles={MONO}
        {...text("health")}
      />
    </div>
  );
}
