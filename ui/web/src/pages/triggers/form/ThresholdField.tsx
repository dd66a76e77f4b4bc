import type { ComponentProps } from "react";
import { NumberField } from "../../../components/form/NumberField";
import { exactText } from "../../../lib/graphs/value";

/** The input for a threshold. Below it, the number is repeated with its unit if it reads differently then. */
export function ThresholdField(props: ComponentProps<typeof NumberField> & { unit: string }) {
  const { unit, value } = props;
  const shown = typeof value === "number" ? exactText(value, unit) : "";
  return (
    <NumberField
      label="Threshold"
      placeholder={unit && `in ${unit}`}
      description={shown !== String(value) && shown}
      inputWrapperOrder={["label", "input", "description", "error"]}
      {...props}
    />
  );
}
