import { TextInput } from "@mantine/core";
import { Fold } from "../../../components/form/Fold";
import { MONO } from "../../../components/form/field";
import { NumberField } from "../../../components/form/NumberField";
import { SpanField } from "../../../components/form/SpanField";
import { isPaced, isSpread } from "../../../lib/runs/newRun";
import type { Part } from "./part";

const RARE = ["timeout", "canary", "pause", "order", "health"] as const;

/** How a command goes from host to host, and how long it may take. */
export function Limits({ wanted, set, wrong }: Part) {
  if (wanted.kind !== "command") {
    return null;
  }
  const text = (key: "timeout" | "failures" | "pause" | "order" | "health", field: string = key) => ({
    size: "xs",
    value: wanted[key],
    error: wrong(field),
    onChange: (event: { currentTarget: HTMLInputElement }) => set({ [key]: event.currentTarget.value }),
  });
  const count = (key: "batch" | "canary") => ({
    size: "xs",
    min: 0,
    integer: true,
    value: wanted[key],
    error: wrong(key),
    onChange: (value: number | string = "") => set({ [key]: value }),
  });
  return (
    <>
      {isSpread(wanted) && (
        <div className="two">
          <NumberField label="Hosts at a time" placeholder="all" {...count("batch")} />
          <TextInput
            label="Stop if more than this share fails"
            placeholder={isPaced(wanted) ? "0%: stop at the first failure" : "100%"}
            {...text("failures", "max_failures")}
          />
        </div>
      )}
      <Fold title="Timeout and more options" isNeeded={RARE.some((key) => wanted[key] !== "")}>
        <div className="two">
          <SpanField label="Timeout" placeholder="1h" {...text("timeout")} onChange={(timeout) => set({ timeout })} />
          {isSpread(wanted) && (
            <>
              <NumberField label="Canaries that go first" {...count("canary")} />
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
      </Fold>
    </>
  );
}
