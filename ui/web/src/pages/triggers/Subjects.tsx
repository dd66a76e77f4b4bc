import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { Badge, Empty, Meter, When } from "../../components/parts";
import { Table } from "../../components/Table";
import { unitsOf } from "../../lib/fleet/fleet";
import { countText, valueText } from "../../lib/graphs/value";
import { parseSpan, spanText } from "../../lib/time";
import { clustersText } from "../../lib/triggers/clusters";
import { heldPart, type Trigger } from "../../lib/triggers/triggers";

type Subject = Schemas["TriggerSubject"];

const SHOWN_MAX = 200;

/** The state of each series that a trigger watches, the worst first. */
export function Subjects({ trigger, state }: { trigger: Trigger; state: Schemas["TriggerState"] }) {
  const units = unitsOf(useQuery(objects("counter")).data ?? []);
  const held = parseSpan(trigger.for ?? "0s") ?? 0;
  const more = state.more + Math.max(0, state.subjects.length - SHOWN_MAX);
  const shown = state.subjects.slice(0, SHOWN_MAX);
  const fine = shown
    .filter((one) => one.state === "ok")
    .sort((one, other) => (one.node ?? "").localeCompare(other.node ?? "", "en", { numeric: true }));
  if (state.subjects.length === 0) {
    return (
      <Empty
        title={state.enabled ? "There are no samples to evaluate yet." : "The trigger is disabled, so it has no state."}
      />
    );
  }
  return (
    <>
      <Table
        label="State by series"
        items={[...shown.filter((one) => one.state !== "ok"), ...fine]}
        id={(one) => `${one.node}/${one.counter}/${one.jvm}/${one.instance}/${one.condition}/${one.no_data}`}
        columns={[
          { title: "Series", cell: (one) => <Series subject={one} cluster={clustersText(trigger)} /> },
          { title: "State", tight: true, cell: (one) => <Badge bare state={one.state} /> },
          { title: "Value", number: true, cell: (one) => valueText(one.value, units[one.counter ?? ""]) },
          {
            title: held > 0 ? `Pending for ${spanText(held)}` : "Pending",
            minor: true,
            cell: (one) => <Held trigger={trigger} subject={one} />,
          },
          { title: "Since", tight: true, cell: (one) => (one.since ? <When at={one.since} /> : null) },
          { title: "Sample", minor: true, tight: true, cell: (one) => <When at={one.at} /> },
        ]}
      />
      {more > 0 && <p className="quiet small">and {countText(more)} more, in the same or a better state</p>}
    </>
  );
}

function Series({ subject: { node, counter, instance, no_data }, cluster }: { subject: Subject; cluster: string }) {
  return (
    <>
      {node ? (
        <Link to={`/monitor?node=${encodeURIComponent(node)}&counter=${encodeURIComponent(counter ?? "")}`}>
          {node}
        </Link>
      ) : (
        cluster
      )}
      {instance && <div className="desc mono anywhere">{instance}</div>}
      {no_data && <div className="desc">missing samples</div>}
    </>
  );
}

/** For how much of the trigger's `for` the condition has held. */
function Held({ trigger, subject }: { trigger: Trigger; subject: Subject }) {
  const { state, held } = subject;
  return state === "ok" ? null : (
    <Meter
      part={heldPart(trigger, subject)}
      tone={state === "firing" || state === "recovering" ? state : "pending"}
      label={`The condition has held for ${held}`}
    />
  );
}
