import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { objects } from "../../../api/queries";
import { NumberField } from "../../../components/form/NumberField";
import { PromqlInput } from "../../../components/promql/PromqlInput";
import { listText } from "../../../lib/graphs/value";
import { EXAMPLES } from "../../../lib/triggers/form/examples";
import { comesAndGoes, isCondition } from "../../../lib/triggers/form/expression";
import type { Condition, Query } from "../../../lib/triggers/form/queries";

interface Props {
  query: Query;
  condition: Condition;
  error: ReactNode;
  onChange: (query: Query) => void;
}

/** The expression of a condition. It warns if the trigger could never recover. */
export function QueryInput({ query, condition, error, onChange }: Props) {
  const { expr, isAny, fallback, stored } = query;
  const others = (useQuery(objects("trigger")).data ?? []).filter(
    ({ name, when }) => name !== stored?.labels?.["trigger"] && when.some(({ counter }) => counter === stored?.name),
  );
  const type = (next: string, unit = query.unit) => {
    // The comparison follows the expression, unless somebody has entered a threshold.
    const follows = isCondition(next) !== isCondition(expr) && (isAny || condition.threshold === undefined);
    onChange({ ...query, expr: next, unit, isAny: follows ? isCondition(next) : isAny });
  };
  return (
    <>
      <div>
        <PromqlInput label="Expression" value={expr} onChange={(next) => next !== expr && type(next)} />
        {error && <p className="field-error small">{error}</p>}
      </div>
      {expr.trim() === "" && (
        <div className="row tight">
          <span className="quiet small">Begin with</span>
          {EXAMPLES.map((one) => (
            <Button key={one.title} size="compact-sm" fz={12} onClick={() => type(one.expr, one.unit)}>
              {one.title}
            </Button>
          ))}
        </div>
      )}
      {others.length > 0 && (
        <p className="notice">A change of the expression also changes {listText(others.map(({ name }) => name))}.</p>
      )}
      {!isAny && (comesAndGoes(expr) || fallback !== undefined) && (
        <div className={fallback === undefined ? "notice" : undefined}>
          <NumberField
            label="Value without a result"
            description="A series that leaves the result would go on firing. Enter a value that does not fire, or choose “has a result” below."
            value={fallback}
            onChange={(next) => onChange({ ...query, fallback: next })}
          />
        </div>
      )}
    </>
  );
}
