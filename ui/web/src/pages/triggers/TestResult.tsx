import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { measures } from "../../api/measures";
import { When } from "../../components/parts";
import { Table } from "../../components/Table";
import { absolute } from "../../lib/graphs/range";
import { listText, plural, valueText } from "../../lib/graphs/value";
import { evidenceText } from "../../lib/runs/runs";
import { clustersText } from "../../lib/triggers/clusters";
import { questionOf } from "../../lib/triggers/measures";
import type { Trigger } from "../../lib/triggers/triggers";
import { useUnknown } from "./form/useUnknown";
import { TriggerGraph } from "./TriggerGraph";

/** When the trigger that was tested would have fired. */
export function TestResult({ trigger, result }: { trigger: Trigger; result: Schemas["TriggerTest"] }) {
  const { firings, truncated, samples, rolled_up_before: rolledUpBefore } = result;
  const unknown = useUnknown(trigger.expr ?? "", useQuery(measures(questionOf(trigger))).data);
  // An expression that compares has no result while all is well.
  const isBlind = samples === 0 && (!trigger.expr || unknown.length > 0);
  return (
    <>
      <p>
        <strong>
          {firings.length === 0
            ? isBlind
              ? "There are no samples to test it with."
              : "It would not have fired."
            : `It would have fired ${truncated ? "at least " : ""}${plural(firings.length, "time")}.`}
        </strong>{" "}
        <span className="quiet">
          {samples > 0 ? `The test read ${plural(samples, "sample")}.` : !isBlind && "The expression had no result."}
        </span>
      </p>
      {rolledUpBefore && (
        <p className="quiet small">
          Before <When at={rolledUpBefore} as="moment" /> the test has used only rollups or coarse steps, so it may miss
          firings from that time.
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
              title: "Resolved",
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
