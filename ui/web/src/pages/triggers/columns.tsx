import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { AcknowledgedBadge } from "../../components/AcknowledgedBadge";
import { Muted } from "../../components/mutes/Muted";
import { Badge, When, Words } from "../../components/parts";
import type { Column } from "../../components/Table";
import { valueText } from "../../lib/graphs/value";
import { pathAt } from "../../lib/navigation/paths";
import { clustersText } from "../../lib/triggers/clusters";
import type { Window } from "../../lib/triggers/maintenance";
import type { Trigger } from "../../lib/triggers/triggers";
import "./columns.css";
import { LastMishap } from "./Mishaps";
import { RuleText } from "./RuleText";

interface Row {
  trigger: Trigger;
  /** `undefined` until it is read. */
  state: Schemas["TriggerState"] | undefined;
  muted: Window | undefined;
}

type Units = Record<string, string>;

/** What the list says of each trigger. */
export function triggerColumns(units: Units): Column<Row>[] {
  return [
    {
      title: "Trigger",
      sort: ({ trigger }) => trigger.name,
      cell: ({ trigger }) => (
        <>
          <Link to={`/triggers/${trigger.name}`}>{trigger.name}</Link>
          <div className="desc trigger-brief">{trigger.description || <RuleText trigger={trigger} />}</div>
        </>
      ),
    },
    { title: "State", cell: (row) => <State row={row} /> },
    {
      title: "Cluster",
      minor: true,
      sort: ({ trigger }) => clustersText(trigger),
      cell: ({ trigger }) => clustersText(trigger),
    },
    { title: "Latest value", cell: (row) => <Latest row={row} units={units} /> },
    {
      title: "Since",
      minor: true,
      tight: true,
      cell: ({ state }) => (state?.since ? <When at={state.since} /> : null),
    },
    { title: "Last fired", minor: true, tight: true, cell: ({ state }) => (state ? <LastFired state={state} /> : "…") },
  ];
}

function State({ row: { trigger, state, muted } }: { row: Row }) {
  if (trigger.enabled === false) {
    return <Badge state="disabled" />;
  }
  return state ? (
    <>
      <Badge state={state.state} /> <AcknowledgedBadge by={state.acknowledged} /> <Muted by={muted} />
      <LastMishap state={state} />
      {state.problem && (
        <div className="desc">
          <span className="trigger-brief">
            <Words text={state.problem} />
          </span>
        </div>
      )}
    </>
  ) : (
    "…"
  );
}

/** The value that is nearest to firing. */
function Latest({ row: { trigger, state }, units }: { row: Row; units: Units }) {
  const worst = state?.subjects[0];
  return worst ? (
    <span className="num">
      {valueText(worst.value, units[worst.counter ?? ""])}{" "}
      {(worst.node || !trigger.expr) && <span className="quiet">on {worst.node ?? "the cluster"}</span>}
    </span>
  ) : null;
}

function LastFired({ state: { trigger, firings } }: { state: Schemas["TriggerState"] }) {
  const [last] = [...firings].sort((a, b) => (b.fired ?? "").localeCompare(a.fired ?? ""));
  if (!last?.fired) {
    return <span className="quiet">never</span>;
  }
  return (
    <Link to={pathAt(`/triggers/${trigger}`, last.fired, last.fired)}>
      <When at={last.fired} />
    </Link>
  );
}
