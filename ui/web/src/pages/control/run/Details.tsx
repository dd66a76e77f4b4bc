import type { Schemas } from "../../../api/client";
import { detailsOf } from "../../../lib/runs/details";

/** What a step of a run does: its script and its options. */
export function Details({ step }: { step: Schemas["RunStep"] }) {
  const { script, options } = detailsOf(step);
  return (
    <>
      <pre className="block" tabIndex={0}>
        {script}
      </pre>
      {options.length > 0 && <p className="quiet small anywhere">{options.join(" · ")}</p>}
    </>
  );
}
