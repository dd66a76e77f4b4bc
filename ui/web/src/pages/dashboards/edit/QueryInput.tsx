import { SegmentedControl } from "@mantine/core";
import { useState } from "react";
import { Builder } from "../../../components/promql/Builder";
import { PromqlInput } from "../../../components/promql/PromqlInput";
import { fitsBuilder } from "../../../lib/dashboards/queries";
import type { Range } from "../../../lib/graphs/range";

interface Props {
  label: string;
  expr: string;
  range: Range;
  onChange: (expr: string) => void;
}

/** One query of a panel, in the builder or as PromQL. */
export function QueryInput({ label, expr, range, onChange }: Props) {
  const [mode, setMode] = useState("Builder");
  const fits = fitsBuilder(expr);
  if (!fits && mode === "Builder") {
    setMode("PromQL");
  }
  return (
    <>
      <div className="row">
        <SegmentedControl
          size="xs"
          aria-label="How to write it"
          title={fits ? undefined : "The builder can't show this expression."}
          data={[{ value: "Builder", label: "Builder", disabled: !fits }, "PromQL"]}
          value={mode}
          onChange={setMode}
        />
      </div>
      {mode === "Builder" ? (
        <Builder expr={expr} range={range} onChange={onChange} />
      ) : (
        <PromqlInput label={label} value={expr} onChange={onChange} />
      )}
    </>
  );
}
