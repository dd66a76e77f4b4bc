import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../../api/client";
import { measures } from "../../../api/measures";
import { useSettled } from "../../../components/hooks/useSettled";
import type { Condition } from "../../../lib/triggers/form/conditions";
import { HAS_RESULT, isComplete, joined, type Parts } from "../../../lib/triggers/form/parts";
import { questionOf } from "../../../lib/triggers/measures";

/** Stands in for a threshold that is not typed yet. The graph is shown before, because it helps to choose one. */
const STAND_IN = 0;

interface Typed {
  parts: Parts | null;
  /** Those whose counter exists. */
  conditions: readonly Condition[];
  aggregate: unknown;
  clusters: string[];
}

/** What the condition in the form measures. While it is being typed, the last answer stays, and is not `isCurrent`. */
export function useMeasures(typed: Typed) {
  const wanted = JSON.stringify(questionFor(typed));
  const settled = useSettled(wanted);
  const enabled = settled !== "null";
  const query = useQuery({ ...measures(JSON.parse(settled)), enabled, placeholderData: keepPreviousData });
  const found = enabled ? query.data : undefined;
  const hasLimits = thresholdsIn(typed).every((threshold) => typeof threshold === "number");
  const isCurrent = settled === wanted && !query.isPlaceholderData;
  return {
    measures: found?.measures.map((one) => (hasLimits && isCurrent ? one : { ...one, limits: [] })),
    selectors: isCurrent ? found?.selectors : undefined,
    isCurrent,
    isAsked: enabled,
    error: query.error,
  };
}

function thresholdsIn({ parts, conditions }: Typed) {
  if (parts) {
    return parts.op === HAS_RESULT ? [] : [parts.threshold];
  }
  return conditions.map(({ threshold }) => threshold);
}

function numberOr(typed: unknown): number {
  return typeof typed === "number" ? typed : STAND_IN;
}

function questionFor({ parts, conditions, aggregate, clusters }: Typed) {
  if (clusters.length === 0) {
    return null;
  }
  if (parts) {
    const exceptions = parts.exceptions?.filter(({ threshold }) => typeof threshold === "number");
    const expr = joined({ ...parts, threshold: numberOr(parts.threshold), exceptions });
    return isComplete(parts.measured) ? questionOf({ expr, clusters }) : null;
  }
  const when = conditions.map(({ counter = "", instance, op = ">", threshold, recover }) => ({
    counter,
    op,
    threshold: numberOr(threshold),
    ...(instance ? { instance } : {}),
    ...(typeof recover === "number" ? { recover } : {}),
  }));
  const isReady = when.length > 0 && !clusters.includes("*");
  return isReady ? questionOf({ when, aggregate: aggregate as Schemas["Aggregate"], clusters }) : null;
}
