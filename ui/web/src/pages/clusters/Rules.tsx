import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { Empty, Words } from "../../components/parts";
import { Table } from "../../components/Table";
import { unitsOf } from "../../lib/fleet/fleet";
import { isMeasuring, ruleText, unitOf, wantText } from "../../lib/fleet/scaling";
import { valueText } from "../../lib/graphs/value";

/** The rules of a policy, with what each measures and wants now. */
export function Rules({ policy, wants }: { policy: Schemas["ScalingPolicy"]; wants: Schemas["RuleWant"][] }) {
  const counters = useQuery(objects("counter")).data ?? [];
  const units = unitsOf(counters);
  const rules = (policy.rules ?? []).map((rule, at) => ({ at, rule, want: wants[at] }));
  if (rules.length === 0) {
    return <Empty title="The policy has no rules, so it only keeps the number of hosts that you ask for." />;
  }
  return (
    <Table
      label="Rules"
      items={rules}
      id={({ at }) => at}
      columns={[
        { title: "Rule", cell: ({ rule }) => <Words text={ruleText(rule, units)} /> },
        {
          title: "Now",
          number: true,
          cell: ({ rule, want }) => valueText(want?.value, isMeasuring(rule) ? unitOf(rule, units) : ""),
        },
        {
          title: "Wants",
          tight: true,
          cell: ({ rule, want }) => want && wantText(want, rule.type === "forecast" ? "no history yet" : undefined),
        },
      ]}
    />
  );
}
