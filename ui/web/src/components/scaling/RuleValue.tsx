import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { unitsOf } from "../../lib/fleet/fleet";
import { type Measuring, unitOf } from "../../lib/fleet/scaling";
import { valueAt } from "../../lib/forms/pointer";
import { type Part, useField } from "../form/field";
import { NumberField } from "../form/NumberField";

/** The target or threshold of a scaling rule, with the unit of what the rule measures. */
export function RuleValue(part: Part) {
  const { value, set, common } = useField(part);
  const rule = valueAt(part.state.value, part.path.slice(0, -1)) as Measuring;
  const unit = unitOf(rule, unitsOf(useQuery(objects("counter")).data ?? []));
  return (
    <NumberField
      {...common}
      label={unit ? `${common.label} (${unit})` : common.label}
      placeholder={unit === "%" ? "such as 60" : common.placeholder}
      unit={unit ?? ""}
      percent={unit === "ratio" ? 0.01 : 1}
      value={value as number | string | undefined}
      onChange={set}
    />
  );
}
