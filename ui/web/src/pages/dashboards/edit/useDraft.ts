import { useState } from "react";
import type { Dashboard } from "../../../lib/dashboards/types";

const UNDO_MAX = 100;

interface Step {
  value: Dashboard;
  /** What was being changed. Changes in a row with the same topic, such as the letters of a title, are undone together. */
  topic?: string | undefined;
  /** The YAML that was typed. While it `isBroken`, `value` is the last good one. */
  text?: string;
  isBroken?: boolean;
}

/** The dashboard with the changes that are not saved yet. `start` and `version` are those of the newest stored one. */
export function useDraft(start: Dashboard, version: number | undefined) {
  const [base, setBase] = useState({ value: start, version });
  const [steps, setSteps] = useState<Step[]>([]);
  const now: Step = steps.at(-1) ?? base;
  const reset = () => {
    setBase({ value: start, version });
    setSteps([]);
  };
  if (steps.length === 0 && base.version !== version) {
    reset();
  }
  const push = (step: Step) =>
    setSteps((all) =>
      [...(step.topic && step.topic === all.at(-1)?.topic ? all.slice(0, -1) : all), step].slice(-UNDO_MAX),
    );
  return {
    value: now.value,
    text: now.text,
    isBroken: now.isBroken === true,
    isDirty: now.isBroken === true || JSON.stringify(now.value) !== JSON.stringify(base.value),
    /** The version to which the changes were made. */
    version: base.version,
    set: (value: Dashboard, topic?: string) => push({ value, topic }),
    type: (text: string, value: Dashboard | null) =>
      push({ value: value ?? now.value, text, isBroken: !value, topic: "yaml" }),
    /** Ends the changes with this topic, if there were any. */
    end: (topic: string, outcome: "keep" | "discard") => {
      if (now.topic === topic) {
        setSteps([...steps.slice(0, -1), ...(outcome === "keep" ? [{ value: now.value }] : [])]);
      }
    },
    canUndo: steps.length > 0,
    undo: () => setSteps((all) => all.slice(0, -1)),
    reset,
  };
}

export type Draft = ReturnType<typeof useDraft>;
