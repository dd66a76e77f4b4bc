import { adviceOf } from "../../lib/incidents/fixes";
import type { Trouble } from "../../lib/incidents/troubles";
import { Words } from "../parts";
import { FixButton } from "./FixButton";

/** The advice about a trouble, and the button that follows it. */
export function WhatToDo({ trouble }: { trouble: Trouble }) {
  const advice = adviceOf(trouble);
  return (
    <div className="row">
      {advice && (
        <span className="quiet">
          What to do: <Words text={advice} />
        </span>
      )}
      <FixButton trouble={trouble} />
    </div>
  );
}
