import { useQuery } from "@tanstack/react-query";
import { measures } from "../../api/measures";
import { objects } from "../../api/queries";
import { unitsOf } from "../../lib/fleet/fleet";
import { exactText } from "../../lib/graphs/value";
import { partsOf } from "../../lib/triggers/form/parts";
import { isFormula, questionOf } from "../../lib/triggers/measures";
import { conditionText, type Trigger } from "../../lib/triggers/triggers";

/** The condition of a trigger. A long formula that the peer knows gives way to its title, and is then `isShortened`. */
export function useRuleText(trigger: Trigger) {
  const units = unitsOf(useQuery(objects("counter")).data ?? []);
  const found = useQuery({ ...measures(questionOf(trigger)), enabled: isFormula(trigger.expr ?? "") }).data;
  const [measure, another] = found?.measures ?? [];
  const { exceptions = [] } = partsOf(trigger.expr ?? "");
  const [limit, ...further] = measure?.limits ?? [];
  const hasOtherLimit = further.length > exceptions.length;
  if (
    !isFormula(trigger.expr ?? "") ||
    !measure?.named ||
    another ||
    hasOtherLimit ||
    typeof limit?.value !== "number"
  ) {
    return { text: conditionText(trigger, units), isShortened: false };
  }
  const compared = (value: number) => `${limit.op} ${exactText(value, measure.unit)}`;
  const ofHosts = exceptions.map(({ node, threshold }) => ` (on ${node} ${compared(Number(threshold))})`);
  const expr = `${measure.title} ${compared(limit.value)}${ofHosts.join("")}`;
  return { text: conditionText({ ...trigger, expr }), isShortened: true };
}

export function RuleText({ trigger }: { trigger: Trigger }) {
  return useRuleText(trigger).text;
}
