import { useQuery } from "@tanstack/react-query";
import { measures } from "../../api/measures";
import { objects } from "../../api/queries";
import { unitsOf } from "../../lib/fleet/fleet";
import { exactText } from "../../lib/graphs/value";
import { isFormula, questionOf } from "../../lib/triggers/measures";
import { conditionText, type Trigger } from "../../lib/triggers/triggers";

/** The condition of a trigger. A long formula that the peer knows gives way to its title, and is then `isShortened`. */
export function useRuleText(trigger: Trigger) {
  const units = unitsOf(useQuery(objects("counter")).data ?? []);
  const found = useQuery({ ...measures(questionOf(trigger)), enabled: isFormula(trigger.expr ?? "") }).data;
  const [measure, another] = found?.measures ?? [];
  const [limit, second] = measure?.limits ?? [];
  if (!isFormula(trigger.expr ?? "") || !measure?.named || another || second || typeof limit?.value !== "number") {
    return { text: conditionText(trigger, units), isShortened: false };
  }
  const expr = `${measure.title} ${limit.op} ${exactText(limit.value, measure.unit)}`;
  return { text: conditionText({ ...trigger, expr }), isShortened: true };
}

export function RuleText({ trigger }: { trigger: Trigger }) {
  return useRuleText(trigger).text;
}
