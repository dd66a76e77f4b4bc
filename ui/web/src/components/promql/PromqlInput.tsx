import { lazy, Suspense } from "react";
import "./PromqlInput.css";

const PromqlEditor = lazy(() => import("./PromqlEditor"));

export interface PromqlProps {
  value: string;
  onChange: (value: string) => void;
  /** Enter was pressed. With Shift it begins a new line. */
  onRun?: (() => void) | undefined;
  /** The name for screen readers. */
  label: string;
}

/** An input for PromQL with completion. The editor is large, so only pages that show one load it. */
export function PromqlInput(props: PromqlProps) {
  return (
    <Suspense fallback={<div className="promql loading">{props.value}</div>}>
      <PromqlEditor {...props} />
    </Suspense>
  );
}
