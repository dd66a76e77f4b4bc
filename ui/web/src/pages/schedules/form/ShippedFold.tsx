import { type ReactNode, useState } from "react";
import { Fold } from "../../../components/form/Fold";
import type { FormState } from "../../../components/form/field";
import { errorsBelow } from "../../../lib/forms/pointer";
import { isFromPack } from "../../../lib/plane/packs";
import { firstLine } from "../../../lib/runs/steps";
import type { Step } from "../../../lib/schedules/form";

interface Props {
  step: Step;
  at: number;
  state: FormState;
  children: ReactNode;
}

/** Folds the evidence of a pack's trigger into its title, because its script is long and is seldom changed. */
export function ShippedFold({ step, at, state, children }: Props) {
  // A step that is added here has no title yet, and so stays in sight.
  const [title] = useState(step.evidence && isFromPack(state.value) ? firstLine(step).replace(/^# /, "") : "");
  return title ? (
    <Fold title={`Evidence: ${title}`} isNeeded={errorsBelow(state.errors, ["steps", at]).length > 0}>
      {children}
    </Fold>
  ) : (
    children
  );
}
