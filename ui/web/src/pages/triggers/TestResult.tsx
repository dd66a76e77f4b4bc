import type { Schemas } from "../../api/client";
import { When } from "../../components/parts";
import { Table } from "../../components/Table";
import { absolute } from "../../lib/graphs/range";
import { countText, listText, plural, valueText } from "../../lib/graphs/value";
import { evidenceText } from "../../lib/runs/runs";
import { clustersText } from "../../lib/triggers/clusters";
import type { Trigger } from "../../lib/triggers/triggers";
import { TriggerGraph } from "./TriggerGraph";

/** When the trigger that was tested would have fired. */
export function TestResult({ trigger, result }: { trigger: Trigger; result: Schemas["TriggerTest"] }) {
  const { firings, truncated, samples, rolled_up_before: rolledUpBefore } = result;
  return (
    <>
      <p>
        <strong>
          {firings.length === 0
            ? "It would not have fired"
            : `It would have fired ${plural(firings.length, "time")}${truncated ? " and more" : ""}`}
        </strong>{" "}
        <span className="quiet">by {countText(samples)} samples.</span>
      </p>
      {rolledUpBefore && (
        <p className="quiet small">
          Before <When at={rolledUpBefore} as="moment" /> only the minimum and the maximum of each stretch of time are
          kept: firings that these do not prove are missing.
        </p>
      )}
      <div className="card graph">
        <TriggerGraph
          trigger={trigger}
          range={absolute(Date.parse(result.from), Date.parse(result.to))}
          firings={firings}
        />
      </div>
      {firings.length > 0 && (
        <Table
          label="When it would have fired"
          items={firings}
          id={(one) => `${one.at}/${one.node}/${one.evidence[0]?.instance}`}
          columns={[
            { title: "At", tight: true, cell: (one) => <When at={one.at} as="moment" /> },
            { title: "Host", cell: (one) => one.node ?? clustersText(trigger) },
            {
              title: "Value",
              cell: (one) => (trigger.expr ? resultText(one.evidence) : evidenceText(one.evidence, 3)),
            },
            {
              title: "Recovered",
              tight: true,
              cell: (one) => (one.recovered ? <When at={one.recovered} as="moment" /> : "not yet"),
            },
          ]}
        />
      )}
    </>
  );
}

/** The results of an expression, each with its labels. */
function resultText(evidence: Schemas["Evidence"][]): string {
  return listText(evidence.map(({ value, instance }) => valueText(value) + (instance ? ` (${instance})` : "")));
}
