import { Link } from "react-router";
import { useRights } from "../../api/rights";
import { countText, valueText } from "../../lib/graphs/value";
import { hostPath, incidentPath, pathAt } from "../../lib/navigation/paths";
import { inPageWords } from "../../lib/plane/commands";
import { type Alert, labelsToMute, ownLabels, pageOf, runbookOf } from "../../lib/triggers/alerts";
import { MuteAlert } from "../mutes/MuteAlert";
import { Badge, When } from "../parts";
import { type Column, Table } from "../Table";
import { MutedBy, Unmeasured } from "./Remarks";

/** So many alerts are read for a table. */
export const ALERTS_SHOWN = 200;

const HOST: Column<Alert> = {
  title: "Host",
  sort: ({ node }) => node ?? "",
  cell: ({ node, cluster, since }) =>
    node ? <Link to={pathAt(hostPath(node), since, null)}>{node}</Link> : cluster ? `cluster ${cluster}` : "–",
};

const TRIGGER: Column<Alert> = {
  title: "Trigger",
  sort: ({ trigger }) => trigger,
  cell: (alert) => <Link to={pageOf(alert)}>{alert.trigger}</Link>,
};

interface Props {
  list: { items: Alert[]; next: string | null };
  /** What tells the alerts apart: the page is about the other. */
  by: "host" | "trigger";
}

/** One row for each alert. */
export function AlertTable({ list: { items, next }, by }: Props) {
  const may = useRights();
  const mayMute = ({ cluster, hold }: Alert) => !hold && may("operator", { cluster });
  const mute = (one: Alert) =>
    mayMute(one) && (
      <MuteAlert labels={labelsToMute(one)} label={`Mute the alert ${[one.node, one.summary].join(" ").trim()}`} />
    );
  return (
    <>
      <Table
        label="Alerts"
        items={items}
        id={({ trigger, labels }) => JSON.stringify([trigger, labels])}
        columns={[
          by === "host" ? HOST : TRIGGER,
          { title: "State", tight: true, cell: (one) => <State alert={one} /> },
          { title: "Summary", cell: (one) => <Summary alert={one} /> },
          { title: "Value", minor: true, number: true, cell: ({ value }) => valueText(value) },
          { title: "Since", minor: true, tight: true, cell: ({ since }) => <When at={since} /> },
          ...(items.some(mayMute) ? [{ title: "Mute", minor: true, tight: true, cell: mute }] : []),
        ]}
      />
      {next && (
        <p className="quiet small">Only the first {countText(items.length)} alerts are shown, the firing ones first.</p>
      )}
    </>
  );
}

function State({ alert: { state, hold } }: { alert: Alert }) {
  return (
    <>
      <Badge bare state={state} /> <MutedBy name={hold?.window} hold={hold} />
    </>
  );
}

function Summary({ alert }: { alert: Alert }) {
  const runbook = runbookOf(alert);
  const summary = inPageWords(alert.summary ?? "");
  return (
    <>
      {typeof alert.incident === "number" ? (
        <Link className="link anywhere" to={incidentPath(alert.incident)}>
          {summary}
        </Link>
      ) : (
        <span className="anywhere">{summary}</span>
      )}{" "}
      <Unmeasured since={alert.unmeasured_since} />{" "}
      {runbook && (
        <a className="link" href={runbook} target="_blank" rel="noreferrer">
          Runbook
        </a>
      )}
      <div className="desc mono anywhere">{ownLabels(alert).join(", ")}</div>
    </>
  );
}
