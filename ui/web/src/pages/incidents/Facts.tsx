import { Link } from "react-router";
import { AcknowledgedBadge } from "../../components/AcknowledgedBadge";
import { OpenRemarks, WhyNotNotified } from "../../components/alerts/Remarks";
import { Badge, When } from "../../components/parts";
import { type Range, searchOf } from "../../lib/graphs/range";
import { listText } from "../../lib/graphs/value";
import { type Incident, isOpen, stateOf } from "../../lib/incidents/incidents";
import { clusterPath, hostPath } from "../../lib/navigation/paths";
import { pageOf, runbookOf } from "../../lib/triggers/alerts";
import type { Trigger } from "../../lib/triggers/triggers";

interface Props {
  incident: Incident;
  trigger: Trigger | undefined;
  /** The time that the links pass on. */
  range: Range;
}

/** The state of an incident, its place and its rule, and who was notified. */
export function Facts({ incident, trigger, range }: Props) {
  const { node, cluster, severity, fired, told, acknowledged, alerts = [] } = incident;
  const remark = remarkOn(incident, trigger);
  const time = searchOf(range);
  const runbook = runbookOf({ annotations: alerts[0]?.annotations ?? trigger?.annotations ?? {} });
  return (
    <div className="incident-facts">
      <p className="row">
        <Badge state={stateOf(incident)} />
        <AcknowledgedBadge by={acknowledged} />
        <OpenRemarks incident={incident} />
        <span>
          Fired <When at={fired} as="moment" />
          {node && " on "}
          {node && (
            <Link className="link" to={`${hostPath(node)}?${time}&at=${Date.parse(fired)}`}>
              {node}
            </Link>
          )}
          {cluster && " in "}
          {cluster && (
            <Link className="link" to={`${clusterPath(cluster)}?${time}`}>
              {cluster}
            </Link>
          )}
          {severity && `, severity ${severity}`}. {told.length > 0 && `Notified: ${listText(told, 5)}. `}
          {told.length === 0 && !incident.why_not_notified && `Nobody was notified${isOpen(incident) ? " yet" : ""}.`}
          <WhyNotNotified incident={incident} />
        </span>
      </p>
      <p className="row nowrap">
        <Link className="link" to={trigger ? `${pageOf(incident)}?${time}` : pageOf(incident)}>
          {incident.trigger}
        </Link>
        <span className="quiet cut" title={remark}>
          {remark}
        </span>
        {runbook && (
          <a className="link" href={runbook} target="_blank" rel="noreferrer">
            Runbook
          </a>
        )}
      </p>
    </div>
  );
}

/** What its trigger is for. After an edit, today's description may name another limit. */
function remarkOn({ condition }: Incident, trigger: Trigger | undefined): string {
  if (condition === "changed") {
    return `The trigger has been ${trigger ? "edited" : "deleted"} since. The graph shows the condition with which it fired.`;
  }
  if (condition === "unknown") {
    return `The condition with which it fired was not kept${trigger ? ", so the graph shows today's" : ""}.`;
  }
  return trigger?.description ?? "";
}
